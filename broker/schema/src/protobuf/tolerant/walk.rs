//! Visits the parts of a parsed file, to change them.

use prost_reflect::prost_types::{
    DescriptorProto, EnumDescriptorProto, FieldDescriptorProto, FileDescriptorProto, UninterpretedOption,
};

use crate::protobuf::names::join;

/// The declarations directly inside a file or a message.
pub(super) struct Scope<'a> {
    /// The package, or the full name of the message.
    pub(super) name: &'a str,
    pub(super) messages: &'a mut Vec<DescriptorProto>,
    pub(super) enums: &'a mut Vec<EnumDescriptorProto>,
    pub(super) fields: &'a mut Vec<FieldDescriptorProto>,
    pub(super) extensions: &'a mut Vec<FieldDescriptorProto>,
}

/// Visits the file and each message, a scope before those inside it.
pub(super) fn scopes(file: &mut FileDescriptorProto, visit: &mut dyn FnMut(&mut Scope<'_>)) {
    let package = file.package().to_owned();
    let (messages, enums, extensions) = (&mut file.message_type, &mut file.enum_type, &mut file.extension);
    descend(Scope { name: &package, messages, enums, fields: &mut Vec::new(), extensions }, visit);
}

fn descend(mut scope: Scope<'_>, visit: &mut dyn FnMut(&mut Scope<'_>)) {
    visit(&mut scope);
    for message in scope.messages {
        let name = join(scope.name, message.name());
        let DescriptorProto {
            nested_type: messages,
            enum_type: enums,
            field: fields,
            extension: extensions,
            ..
        } = message;
        descend(Scope { name: &name, messages, enums, fields, extensions }, visit);
    }
}

/// Visits each use of a type's name, with the scope in which it is written.
pub(super) fn type_names(file: &mut FileDescriptorProto, visit: &mut dyn FnMut(&str, &mut String)) {
    scopes(file, &mut |scope| {
        for field in scope.fields.iter_mut().chain(scope.extensions.iter_mut()) {
            field.type_name.iter_mut().chain(&mut field.extendee).for_each(|name| visit(scope.name, name));
        }
    });
    let package = file.package().to_owned();
    for method in file.service.iter_mut().flat_map(|service| &mut service.method) {
        method.input_type.iter_mut().chain(&mut method.output_type).for_each(|name| visit(&package, name));
    }
}

/// Takes a scope, the message of `descriptor.proto` that declares the standard options, and the options.
type VisitOptions<'a> = &'a mut dyn FnMut(&str, &str, &mut Vec<UninterpretedOption>);

/// Visits the options of each declaration that has any.
pub(super) fn options(file: &mut FileDescriptorProto, visit: VisitOptions<'_>) {
    macro_rules! visit {
        ($scope:expr, $kind:literal, $declarations:expr) => {
            for options in $declarations.into_iter().filter_map(|declaration| declaration.options.as_mut()) {
                visit($scope, concat!("google.protobuf.", $kind), &mut options.uninterpreted_option);
            }
        };
    }
    let package = file.package().to_owned();
    visit!(&package, "FileOptions", [&mut *file]);
    visit!(&package, "ServiceOptions", file.service.iter_mut());
    visit!(&package, "MethodOptions", file.service.iter_mut().flat_map(|service| &mut service.method));
    scopes(file, &mut |scope| {
        visit!(scope.name, "FieldOptions", scope.fields.iter_mut().chain(scope.extensions.iter_mut()));
        visit!(scope.name, "EnumOptions", scope.enums.iter_mut());
        visit!(
            scope.name,
            "EnumValueOptions",
            scope.enums.iter_mut().flat_map(|declared| &mut declared.value)
        );
        for message in scope.messages.iter_mut() {
            let name = join(scope.name, message.name());
            visit!(&name, "OneofOptions", message.oneof_decl.iter_mut());
            visit!(&name, "ExtensionRangeOptions", message.extension_range.iter_mut());
            visit!(&name, "MessageOptions", [&mut *message]);
        }
    });
}
