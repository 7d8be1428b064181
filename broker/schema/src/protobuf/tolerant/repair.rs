//! Changes a parsed file so that prost-reflect links it. No repair changes how a payload is encoded.

use std::collections::{BTreeMap, BTreeSet};

use prost_reflect::DescriptorPool;
use prost_reflect::prost_types::field_descriptor_proto::Type;
use prost_reflect::prost_types::{
    DescriptorProto, EnumDescriptorProto, EnumValueDescriptorProto, FieldDescriptorProto,
    FileDescriptorProto, UninterpretedOption,
};

use super::KeptOptions;
use super::symbols::{Resolver, Symbols};
use super::walk::{self, Scope};
use crate::error::shorten;
use crate::origin::Origin;
use crate::protobuf::names::{WRAPPED_ENUM, camel_case, join};

/// The options that affect how values are encoded or which declarations are valid.
const ENCODING_OPTIONS: [&str; 3] = ["allow_alias", "map_entry", "packed"];

/// A field of an unknown type becomes `bytes`. Methods and extensions with an unknown type are removed.
pub(super) fn replace_unknown_types(file: &mut FileDescriptorProto, symbols: &Symbols) {
    let is_unknown = |name: &Option<String>| name.as_ref().is_some_and(|name| !symbols.has_type(name));
    walk::scopes(file, &mut |scope| {
        scope.extensions.retain(|field| !is_unknown(&field.extendee) && !is_unknown(&field.type_name));
        for field in scope.fields.iter_mut().filter(|field| is_unknown(&field.type_name)) {
            (field.type_name, field.default_value) = (None, None);
            field.set_type(Type::Bytes);
        }
    });
    for service in &mut file.service {
        service.method.retain(|method| !is_unknown(&method.input_type) && !is_unknown(&method.output_type));
    }
}

pub(super) fn filter_options(file: &mut FileDescriptorProto, kept: KeptOptions, resolver: &mut Resolver<'_>) {
    let standard = DescriptorPool::global();
    walk::options(file, &mut |scope, kind, options| {
        let declared = standard.get_message_by_name(kind).expect("prost-reflect includes descriptor.proto");
        let mut seen = BTreeSet::new();
        options.retain_mut(|option| {
            let encoding = ENCODING_OPTIONS.into_iter().find(|name| flag(option, name).is_some());
            let Some(first) = option.name.first_mut() else { return false };
            match (first.is_extension, kept) {
                (false, _) if declared.get_field_by_name(&first.name_part).is_none() => false,
                (false, KeptOptions::Declared) => true,
                (true, KeptOptions::Declared) => {
                    resolver.extension(scope, &first.name_part).map(|full| first.name_part = full).is_some()
                }
                (_, KeptOptions::Encoding) => encoding.is_some_and(|name| seen.insert(name)),
            }
        });
    });
}

/// The value of `option` if it is the standard boolean option `name`.
fn flag(option: &UninterpretedOption, name: &str) -> Option<bool> {
    let is_named = matches!(&option.name[..], [only] if !only.is_extension && only.name_part == name);
    option.identifier_value().parse().ok().filter(|_| is_named)
}

/// Interprets the option `map_entry`, so that an explicit entry message is printed as a map.
pub(super) fn mark_map_entries(file: &mut FileDescriptorProto) {
    walk::scopes(file, &mut |scope| {
        for options in scope.messages.iter_mut().filter_map(|message| message.options.as_mut()) {
            let is_entry = |option: &UninterpretedOption| flag(option, "map_entry") == Some(true);
            if options.uninterpreted_option.iter().any(is_entry) {
                options.uninterpreted_option.retain(|option| !is_entry(option));
                options.map_entry = Some(true);
            }
        }
    });
}

/// Keeps each of the imports in `found` once, and adds those in `implicit`.
pub(super) fn set_imports(
    file: &mut FileDescriptorProto,
    found: &BTreeSet<String>,
    implicit: BTreeSet<String>,
) {
    let indexes = file.public_dependency.iter().filter_map(|&index| usize::try_from(index).ok());
    let public: BTreeSet<String> = indexes.filter_map(|index| file.dependency.get(index).cloned()).collect();
    let mut seen = BTreeSet::new();
    file.dependency.retain(|name| found.contains(name) && seen.insert(name.clone()));
    file.dependency.extend(implicit);
    file.public_dependency = (0..)
        .zip(&file.dependency)
        .filter(|(_, name)| public.contains(*name))
        .map(|(index, _)| index)
        .collect();
    file.weak_dependency.clear();
}

/// Removes the declarations of options. A stored file also loses its defaults and reserved numbers.
pub(super) fn remove_constraints(file: &mut FileDescriptorProto, origin: Origin) {
    walk::scopes(file, &mut |scope| {
        scope.extensions.retain(|field| !field.extendee().starts_with(".google.protobuf."));
        if origin == Origin::Stored {
            scope.fields.iter_mut().for_each(|field| field.default_value = None);
            scope.messages.iter_mut().for_each(|message| message.reserved_range.clear());
            scope.enums.iter_mut().for_each(|declared| declared.reserved_range.clear());
        }
    });
}

/// Removes each extension whose number is in no extension range of the message that it extends.
pub(super) fn remove_undeclared_extensions(file: &mut FileDescriptorProto, pool: &DescriptorPool) {
    let mut own = BTreeMap::new();
    walk::scopes(file, &mut |scope| {
        for message in scope.messages.iter() {
            own.insert(join(scope.name, message.name()), message.extension_range.clone());
        }
    });
    walk::scopes(file, &mut |scope| {
        scope.extensions.retain(|field| {
            let name = field.extendee().trim_start_matches('.');
            let imported = pool.get_message_by_name(name);
            let ranges = imported.as_ref().map(|message| &message.descriptor_proto().extension_range);
            let mut ranges = own.get(name).or(ranges).into_iter().flatten();
            ranges.any(|range| (range.start()..range.end()).contains(&field.number()))
        });
    });
}

/// The repairs of declarations in the files of one schema.
#[derive(Default)]
pub(super) struct Repairs {
    /// The full names of the types, fields and enum values so far.
    taken: BTreeSet<String>,
    /// The enums that were moved into a message, each with a leading dot.
    wrapped: BTreeSet<String>,
    /// Why payloads cannot be read, if a duplicate was removed.
    pub(super) ambiguity: Option<String>,
}

impl Repairs {
    pub(super) fn fix_declarations(&mut self, file: &mut FileDescriptorProto, origin: Origin) {
        let mut needs_proto2 = false;
        walk::scopes(file, &mut |scope| {
            if origin == Origin::Stored {
                self.remove_duplicates(scope);
            }
            separate_json_names(scope.fields);
            scope.messages.iter_mut().for_each(separate_oneof_names);
            scope.enums.iter_mut().for_each(|declared| fix_enum(declared, origin));
            needs_proto2 |= breaks_proto3_rules(scope);
            self.wrap_conflicting_enums(scope);
        });
        walk::type_names(file, &mut |_, name| {
            if self.wrapped.contains(name.as_str()) {
                *name = join(name, WRAPPED_ENUM);
            }
        });
        if needs_proto2 && file.syntax() == "proto3" {
            convert_to_proto2(file);
        }
    }

    fn remove_duplicates(&mut self, scope: &mut Scope<'_>) {
        let (mut names, mut numbers) = (BTreeSet::new(), BTreeSet::new());
        let mut keep = |name: &str, number: Option<i32>| {
            let is_first =
                names.insert(name.to_owned()) && number.is_none_or(|number| numbers.insert(number));
            if !is_first {
                let name = shorten(&join(scope.name, name));
                self.ambiguity = Some(format!("{name} has the name or number of another declaration"));
            }
            is_first
        };
        scope.messages.retain(|message| keep(message.name(), None));
        scope.enums.retain(|declared| keep(declared.name(), None));
        scope.fields.retain(|field| keep(field.name(), Some(field.number())));
    }

    /// For `protoc`, an enum's values belong to the scope around the enum. For Java they belong to the enum.
    /// So an enum with a value whose name is taken moves into a message with the enum's name. That message
    /// comes last, so the indexes of the others stay the same.
    fn wrap_conflicting_enums(&mut self, scope: &mut Scope<'_>) {
        let types = scope
            .messages
            .iter()
            .map(DescriptorProto::name)
            .chain(scope.enums.iter().map(EnumDescriptorProto::name));
        let fields = scope.fields.iter().chain(scope.extensions.iter()).map(FieldDescriptorProto::name);
        self.taken.extend(types.chain(fields).map(|name| join(scope.name, name)));
        for mut declared in std::mem::take(scope.enums) {
            let values: Vec<_> = declared.value.iter().map(|value| join(scope.name, value.name())).collect();
            if declared.name() == WRAPPED_ENUM || !values.iter().any(|value| self.taken.contains(value)) {
                self.taken.extend(values);
                scope.enums.push(declared);
            } else {
                self.wrapped.insert(format!(".{}", join(scope.name, declared.name())));
                let name = declared.name.replace(WRAPPED_ENUM.to_owned());
                scope.messages.push(DescriptorProto {
                    name,
                    enum_type: vec![declared],
                    ..Default::default()
                });
            }
        }
    }
}

/// Makes JSON names unique: `userId = 2` after `user_id` gets `userId_2`.
fn separate_json_names(fields: &mut [FieldDescriptorProto]) {
    let mut taken = BTreeSet::new();
    for field in fields {
        if !taken.insert(field.json_name.clone().unwrap_or_else(|| camel_case(field.name()))) {
            field.json_name = Some(format!("{}_{}", field.name(), field.number()));
        }
    }
}

/// Renames a oneof that has the name of a field.
fn separate_oneof_names(message: &mut DescriptorProto) {
    let fields: BTreeSet<_> = message.field.iter().map(FieldDescriptorProto::name).collect();
    for oneof in message.oneof_decl.iter_mut().filter(|oneof| fields.contains(oneof.name())) {
        oneof.name = Some(format!("{}_oneof_", oneof.name()));
    }
}

fn fix_enum(declared: &mut EnumDescriptorProto, origin: Origin) {
    if origin == Origin::Stored {
        let mut names = BTreeSet::new();
        declared.value.retain(|value| names.insert(value.name.clone()));
        if declared.value.is_empty() {
            let name = Some(format!("{}_UNSPECIFIED", declared.name()));
            declared.value.push(EnumValueDescriptorProto { name, number: Some(0), options: None });
        }
    }
    let numbers: BTreeSet<_> = declared.value.iter().map(EnumValueDescriptorProto::number).collect();
    if numbers.len() < declared.value.len() {
        let options = declared.options.get_or_insert_default();
        options.uninterpreted_option.retain(|option| flag(option, "allow_alias").is_none());
        options.allow_alias = Some(true);
    }
}

/// Whether an enum does not start with 0, or the names of two fields differ only in case and underscores.
fn breaks_proto3_rules(scope: &Scope<'_>) -> bool {
    let folded = scope.fields.iter().map(|field| field.name().replace('_', "").to_ascii_lowercase());
    folded.collect::<BTreeSet<_>>().len() < scope.fields.len()
        || scope.enums.iter().any(|declared| declared.value.first().is_some_and(|first| first.number() != 0))
}

/// proto2 has the same encoding and lacks those rules. Its JSON omits the fields that a payload omits.
fn convert_to_proto2(file: &mut FileDescriptorProto) {
    file.syntax = None;
    walk::scopes(file, &mut |scope| {
        for message in scope.messages.iter_mut() {
            // Each `optional` field has a oneof of its own, after the declared ones.
            for field in message.field.iter_mut().filter(|field| field.proto3_optional()) {
                (field.proto3_optional, field.oneof_index) = (None, None);
                message.oneof_decl.pop();
            }
        }
        scope.extensions.iter_mut().for_each(|field| field.proto3_optional = None);
    });
}
