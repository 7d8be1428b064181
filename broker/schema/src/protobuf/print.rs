//! Prints a descriptor as `.proto` text, in the layout of Confluent's registry.
//!
//! Messages keep their order in both styles, because a payload names its message by position.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use prost_reflect::prost_types::field_descriptor_proto::{Label, Type};
use prost_reflect::{DynamicMessage, Value};

use super::descriptor::Node;
use super::names::{self, Names, join};
use super::options::{self, bracketed, indented, quoted};
use super::wire::MAX_FIELD_NUMBER;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Style {
    /// Declarations in their order, and type names as people write them.
    Canonical,
    /// Imports, fields, enum values and ranges sorted, and type names in full.
    Normalized,
}

/// The text of a `FileDescriptorProto`. Without `names`, type names are printed as the descriptor has them.
pub(super) fn file(tree: &DynamicMessage, names: Option<&Names>, style: Style) -> String {
    let file = Node(tree);
    let syntax = Some(file.text("syntax")).filter(|syntax| !syntax.is_empty()).unwrap_or("proto2");
    let package = file.text("package");
    let printer =
        Printer { names, package, proto2: syntax == "proto2", normalize: style == Style::Normalized };
    let mut header = format!("syntax = {};\n", quoted(syntax));
    if !package.is_empty() {
        header += &format!("package {package};\n");
    }
    let mut scope = Scope::new(package.to_owned(), file, "message_type");
    let extensions = printer.extensions(&mut scope, file);
    let types = printer.types(&mut scope, file);
    // A group in an extension declares a message, which must keep its place among the others.
    let (first, second) = if scope.inline_printed > 0 { (extensions, types) } else { (types, extensions) };
    let services = file.children("service").into_iter().map(|service| printer.service(service)).collect();
    sections([header, printer.imports(file), printer.options(package, file), first, second, services])
}

/// Joins the parts that are not empty with empty lines.
fn sections<const N: usize>(parts: [String; N]) -> String {
    parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join("\n")
}

fn block(header: &str, body: &str) -> String {
    if body.is_empty() { format!("{header} {{}}\n") } else { format!("{header} {{\n{}}}\n", indented(body)) }
}

fn field_type(field: Node<'_>) -> Option<Type> {
    Type::try_from(field.number("type")?).ok()
}

fn has_label(field: Node<'_>, label: Label) -> bool {
    field.number("label") == Some(label as i32)
}

/// The messages of a file or message that are not printed yet.
struct Scope<'a> {
    name: String,
    /// The messages that a map or group field declares, by name.
    inline: BTreeMap<&'a str, Node<'a>>,
    /// The other messages, each with the number of inline messages before it.
    separate: VecDeque<(usize, Node<'a>)>,
    inline_printed: usize,
}

impl<'a> Scope<'a> {
    fn new(name: String, parent: Node<'a>, messages: &str) -> Scope<'a> {
        let mut scope = Scope { name, inline: BTreeMap::new(), separate: VecDeque::new(), inline_printed: 0 };
        let fields = [parent.children("field"), parent.children("extension")].concat();
        let declared: BTreeSet<(bool, &str)> = fields
            .into_iter()
            .filter_map(|field| Some((field_type(field) == Some(Type::Group), scope.declared_by(field)?)))
            .collect();
        for message in parent.children(messages) {
            let is_entry = message.options().is_some_and(|options| options.flag("map_entry"));
            if declared.contains(&(!is_entry, message.name())) {
                scope.inline.insert(message.name(), message);
            } else {
                scope.separate.push_back((scope.inline.len(), message));
            }
        }
        scope
    }

    /// The name of the message in this scope that `field` declares, if it is a group or named like a map.
    fn declared_by(&self, field: Node<'a>) -> Option<&'a str> {
        let type_name = field.text("type_name");
        let (outer, name) = type_name.rsplit_once('.').unwrap_or(("", type_name));
        let is_here = name == type_name || outer.trim_start_matches('.') == self.name;
        let is_map = has_label(field, Label::Repeated)
            && field.text("extendee").is_empty()
            && name == names::map_entry(field.name());
        (is_here && (is_map || field_type(field) == Some(Type::Group))).then_some(name)
    }

    fn is_inline(&self, field: Node<'a>) -> bool {
        self.declared_by(field).is_some_and(|name| self.inline.contains_key(name))
    }
}

struct Printer<'a> {
    names: Option<&'a Names>,
    package: &'a str,
    proto2: bool,
    normalize: bool,
}

impl Printer<'_> {
    fn imports(&self, file: Node<'_>) -> String {
        let public: BTreeSet<i32> =
            file.values("public_dependency").iter().filter_map(Value::as_i32).collect();
        let names = file.values("dependency").iter().filter_map(Value::as_str);
        let mut imports: Vec<_> =
            (0..).zip(names).map(|(index, name)| (public.contains(&index), name)).collect();
        imports.sort_by_key(|&(public, name)| (public, self.normalize.then_some(name)));
        let line =
            |(public, name)| format!("import {}{};\n", if public { "public " } else { "" }, quoted(name));
        imports.into_iter().map(line).collect()
    }

    fn options(&self, scope: &str, declaration: Node<'_>) -> String {
        let assignments = options::assignments(declaration, self.names, scope);
        assignments.iter().map(|assignment| format!("option {assignment};\n")).collect()
    }

    /// The remaining messages of `scope`, and its enums.
    fn types(&self, scope: &mut Scope<'_>, parent: Node<'_>) -> String {
        let messages = self.messages_before(scope, usize::MAX);
        let enums = parent.children("enum_type").into_iter();
        enums.fold(messages, |text, declared| text + &self.enumeration(&scope.name, declared))
    }

    /// The separate messages that precede the inline message with the index `inline`.
    fn messages_before(&self, scope: &mut Scope<'_>, inline: usize) -> String {
        let count = scope.separate.partition_point(|(before, _)| *before <= inline);
        let print = |(_, message): (usize, Node<'_>)| {
            block(&format!("message {}", message.name()), &self.message_body(&scope.name, message))
        };
        scope.separate.drain(..count).map(print).collect()
    }

    /// The separate messages that must be printed before `fields` to keep their positions.
    fn messages_before_fields<'a>(&self, scope: &mut Scope<'a>, fields: &[Node<'a>]) -> String {
        if fields.iter().any(|field| scope.is_inline(*field)) {
            self.messages_before(scope, scope.inline_printed)
        } else {
            String::new()
        }
    }

    fn message_body(&self, outer: &str, message: Node<'_>) -> String {
        let mut scope = Scope::new(join(outer, message.name()), message, "nested_type");
        let mut declared = message.children("field");
        if self.normalize {
            declared.sort_by_key(|field| field.number("number"));
        }
        let mut fields = String::new();
        let mut members: BTreeMap<i32, Vec<Node<'_>>> = BTreeMap::new();
        for field in declared {
            if let Some(index) = field.number("oneof_index").filter(|_| !field.flag("proto3_optional")) {
                members.entry(index).or_default().push(field);
            } else {
                fields += &self.messages_before_fields(&mut scope, &[field]);
                fields += &self.field(&mut scope, field, true);
            }
        }
        let oneofs = self.oneofs(&mut scope, message, members);
        let extensions = self.extensions(&mut scope, message);
        sections([
            self.reserved(message, 1, MAX_FIELD_NUMBER as i32),
            self.options(&scope.name, message),
            fields,
            oneofs,
            self.extension_ranges(&scope.name, message),
            extensions,
            self.types(&mut scope, message),
        ])
    }

    fn oneofs<'a>(
        &self,
        scope: &mut Scope<'a>,
        message: Node<'a>,
        members: BTreeMap<i32, Vec<Node<'a>>>,
    ) -> String {
        let declared = message.children("oneof_decl");
        let mut members: Vec<_> = members.into_iter().collect();
        if self.normalize {
            members.sort_by_key(|(_, fields)| fields[0].number("number"));
        }
        let mut text = String::new();
        for (index, fields) in members {
            // With an invalid index the oneof has no name, and the parser rejects the text.
            let oneof = usize::try_from(index).ok().and_then(|index| declared.get(index));
            text += &self.messages_before_fields(scope, &fields);
            let options = oneof.map(|oneof| self.options(&scope.name, *oneof)).unwrap_or_default();
            let fields = fields.into_iter().map(|field| self.field(scope, field, false)).collect();
            let header = format!("oneof {}", oneof.map_or("", |oneof| oneof.name()));
            text += &block(&header, &sections([options, fields]));
        }
        text
    }

    fn extensions<'a>(&self, scope: &mut Scope<'a>, parent: Node<'a>) -> String {
        let mut fields = parent.children("extension");
        if self.normalize {
            fields.sort_by_key(|field| (field.text("extendee"), field.number("number")));
        }
        let mut text = String::new();
        for fields in fields.chunk_by(|a, b| a.text("extendee") == b.text("extendee")) {
            text += &self.messages_before_fields(scope, fields);
            let header = format!("extend {}", self.type_name(&scope.name, fields[0].text("extendee")));
            text += &block(
                &header,
                &fields.iter().map(|field| self.field(scope, *field, true)).collect::<String>(),
            );
        }
        text
    }

    fn field<'a>(&self, scope: &mut Scope<'a>, field: Node<'a>, with_label: bool) -> String {
        let label = if !with_label {
            ""
        } else if has_label(field, Label::Repeated) {
            "repeated "
        } else if has_label(field, Label::Required) {
            "required "
        } else if self.proto2 || field.flag("proto3_optional") {
            "optional "
        } else {
            ""
        };
        let (name, number) = (field.name(), field.number("number").unwrap_or(0));
        let options = bracketed(&self.field_options(&scope.name, field));
        let Some(inline) = scope.declared_by(field).and_then(|name| scope.inline.remove(name)) else {
            return format!("{label}{} {name} = {number}{options};\n", self.type_of(&scope.name, field));
        };
        scope.inline_printed += 1;
        if field_type(field) == Some(Type::Group) {
            let header = format!("{label}group {} = {number}{options}", inline.name());
            return block(&header, &self.message_body(&scope.name, inline));
        }
        let entry = join(&scope.name, inline.name());
        let types: Vec<_> =
            inline.children("field").into_iter().map(|part| self.type_of(&entry, part)).collect();
        format!("map<{}> {name} = {number}{options};\n", types.join(", "))
    }

    fn field_options(&self, scope: &str, field: Node<'_>) -> Vec<String> {
        let mut assignments = options::assignments(field, self.names, scope);
        if let Some(default) = field.get("default_value").and_then(Value::as_str) {
            let default = match (field_type(field), default.parse::<f64>()) {
                (Some(Type::String), _) => quoted(default),
                // A descriptor holds bytes with their escapes.
                (Some(Type::Bytes), _) => format!("\"{default}\""),
                (Some(Type::Float | Type::Double), Ok(number)) => options::float(&format!("{number:?}")),
                _ => default.to_owned(),
            };
            assignments.push(format!("default = {default}"));
        }
        // Some compilers write every field's JSON name into the descriptor, and others only a custom one.
        let json_name = field.text("json_name");
        if !json_name.is_empty() && json_name != names::camel_case(field.name()) {
            assignments.push(format!("json_name = {}", quoted(json_name)));
        }
        assignments
    }

    fn type_of(&self, scope: &str, field: Node<'_>) -> String {
        match field_type(field) {
            Some(Type::Message | Type::Enum) | None => self.type_name(scope, field.text("type_name")),
            Some(scalar) => scalar.as_str_name().trim_start_matches("TYPE_").to_ascii_lowercase(),
        }
    }

    fn type_name(&self, scope: &str, name: &str) -> String {
        match (self.names, name.strip_prefix('.')) {
            (Some(names), Some(target)) if !self.normalize => names.shortest(self.package, scope, target),
            _ => name.to_owned(),
        }
    }

    /// The ranges in the field `list` as text. `past_end` is 1 if a range excludes its end, as a message's
    /// does, and 0 for an enum's.
    fn ranges<'a>(&self, parent: Node<'a>, list: &str, past_end: i32, max: i32) -> Vec<(String, Node<'a>)> {
        let mut ranges = parent.children(list);
        if self.normalize {
            ranges.sort_by_key(|range| range.number("start"));
        }
        let text = |range: Node<'_>| {
            let start = range.number("start").unwrap_or(0);
            match range.number("end").unwrap_or(0).saturating_sub(past_end) {
                end if end == start => start.to_string(),
                end if end >= max => format!("{start} to max"),
                end => format!("{start} to {end}"),
            }
        };
        ranges.into_iter().map(|range| (text(range), range)).collect()
    }

    fn reserved(&self, parent: Node<'_>, past_end: i32, max: i32) -> String {
        let ranges = self.ranges(parent, "reserved_range", past_end, max).into_iter().map(|(text, _)| text);
        let mut names: Vec<_> =
            parent.values("reserved_name").iter().filter_map(Value::as_str).map(quoted).collect();
        let statements = if self.normalize {
            names.sort_unstable();
            ranges.chain(names).collect()
        } else {
            vec![ranges.collect::<Vec<_>>().join(", "), names.join(", ")]
        };
        statements.iter().filter(|list| !list.is_empty()).map(|list| format!("reserved {list};\n")).collect()
    }

    fn extension_ranges(&self, scope: &str, message: Node<'_>) -> String {
        let statement = |(text, range): (String, Node<'_>)| {
            format!("extensions {text}{};\n", bracketed(&options::assignments(range, self.names, scope)))
        };
        self.ranges(message, "extension_range", 1, MAX_FIELD_NUMBER as i32)
            .into_iter()
            .map(statement)
            .collect()
    }

    fn enumeration(&self, scope: &str, declared: Node<'_>) -> String {
        let mut values = declared.children("value");
        // The first value is the default, so it stays first.
        if let (true, [_, others @ ..]) = (self.normalize, &mut values[..]) {
            others.sort_by_key(|value| (value.number("number"), value.name()));
        }
        let mut body = self.reserved(declared, 0, i32::MAX) + &self.options(scope, declared);
        for value in values {
            let options = bracketed(&options::assignments(value, self.names, scope));
            body += &format!("{} = {}{options};\n", value.name(), value.number("number").unwrap_or(0));
        }
        block(&format!("enum {}", declared.name()), &body)
    }

    fn service(&self, service: Node<'_>) -> String {
        let scope = join(self.package, service.name());
        let method = |method: Node<'_>| {
            let side = |streaming: &str, message: &str| {
                let stream = if method.flag(streaming) { "stream " } else { "" };
                format!("({stream}{})", self.type_name(&scope, method.text(message)))
            };
            let (input, output) =
                (side("client_streaming", "input_type"), side("server_streaming", "output_type"));
            let header = format!("rpc {} {input} returns {output}", method.name());
            let options = self.options(&scope, method);
            if options.is_empty() { header + ";\n" } else { block(&header, &options) }
        };
        let methods = service.children("method").into_iter().map(method).collect();
        block(&format!("service {}", service.name()), &sections([self.options(&scope, service), methods]))
    }
}

#[cfg(test)]
#[path = "print_prop.rs"]
mod props;

#[cfg(test)]
#[path = "print_test.rs"]
mod tests;
