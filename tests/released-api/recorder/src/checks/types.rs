//! Checks structs, enums and type aliases: their fields, their variants, and that none is added.

use super::Check;
use crate::api::name;
use crate::syntax::{Printer, Scope, applied, join};
use rustdoc_types::{
    Attribute, Enum, GenericParamDefKind, Generics, Id, Item, ItemEnum, Struct, StructKind, TypeAlias,
    VariantKind,
};

#[derive(Clone, Copy, PartialEq)]
enum Form {
    Unit,
    Tuple,
    Named,
}

/// The public fields of a struct or variant.
struct Fields {
    form: Form,
    /// The name or index of each field, and its type.
    public: Vec<(String, String)>,
    is_constructible: bool,
}

impl Fields {
    fn of(printer: Printer, item: &Item) -> Fields {
        let tuple =
            |ids: &[Option<Id>]| (Form::Tuple, ids.iter().flatten().copied().collect(), ids.contains(&None));
        let (form, ids, has_private): (Form, Vec<Id>, bool) = match &item.inner {
            ItemEnum::Struct(structure) => match &structure.kind {
                StructKind::Unit => (Form::Unit, Vec::new(), false),
                StructKind::Tuple(ids) => tuple(ids),
                StructKind::Plain { fields, has_stripped_fields } => {
                    (Form::Named, fields.clone(), *has_stripped_fields)
                }
            },
            ItemEnum::Variant(variant) => match &variant.kind {
                VariantKind::Plain => (Form::Unit, Vec::new(), false),
                VariantKind::Tuple(ids) => tuple(ids),
                VariantKind::Struct { fields, has_stripped_fields } => {
                    (Form::Named, fields.clone(), *has_stripped_fields)
                }
            },
            _ => unreachable!("only structs and variants have fields"),
        };
        let public = ids.iter().map(|id| printer.library.item(id)).map(|field| match &field.inner {
            ItemEnum::StructField(ty) => (name(field).to_string(), printer.ty(ty)),
            _ => unreachable!("the id of a field refers to a field"),
        });
        Fields { form, public: public.collect(), is_constructible: !has_private && is_exhaustive(item) }
    }

    /// An expression that constructs a value.
    fn literal(&self, path: &str) -> String {
        let fields = self.public.iter();
        match self.form {
            Form::Unit => path.to_string(),
            Form::Tuple => format!("{path}({})", join(fields.map(|(_, ty)| format!("any::<{ty}>()")), ", ")),
            Form::Named => {
                format!(
                    "{path} {{ {} }}",
                    join(fields.map(|(name, ty)| format!("{name}: any::<{ty}>()")), ", ")
                )
            }
        }
    }

    /// A function that reads each public field from a value of type `ty`.
    fn reader(&self, scope: &Scope, ty: &str, path: &str) -> String {
        let bindings = join(self.public.iter().map(|(name, _)| format!("{name}: _{name}, ")), "");
        let uses = join(self.public.iter().map(|(name, ty)| format!(" is::<{ty}>(_{name});")), "");
        scope.function(
            "f",
            &format!("(v: &{ty})"),
            &format!("if let {path} {{ {bindings}.. }} = v {{{uses} }}"),
        )
    }
}

pub(super) fn of_struct(printer: Printer, path: &str, item: &Item, structure: &Struct) -> Vec<Check> {
    let ty = preferred_type(printer, item, &structure.generics);
    let printer = Printer { self_type: &ty, ..printer };
    let (scope, fields) = (printer.scope(&structure.generics), Fields::of(printer, item));
    let function = if fields.is_constructible {
        let mut value = fields.literal(path);
        if !implements_drop(printer, &structure.impls) {
            // The update syntax moves the fields, which a new `Drop` impl would forbid.
            value = format!("{path} {{ ..{value} }}");
        }
        scope.function("f", &format!("() -> {ty}"), &value)
    } else {
        fields.reader(&scope, &ty, path)
    };
    [Check::new(path, function)].into_iter().chain(defaults(printer, path, &structure.generics)).collect()
}

pub(super) fn of_enum(printer: Printer, path: &str, item: &Item, enumeration: &Enum) -> Vec<Check> {
    let ty = preferred_type(printer, item, &enumeration.generics);
    let printer = Printer { self_type: &ty, ..printer };
    let scope = printer.scope(&enumeration.generics);
    let mut checks = Vec::from_iter(defaults(printer, path, &enumeration.generics));
    let mut patterns = Vec::new();
    for variant in enumeration.variants.iter().map(|id| printer.library.item(id)) {
        let (name, fields) = (name(variant), Fields::of(printer, variant));
        if fields.form == Form::Unit && fields.is_constructible {
            patterns.push(format!("Enum::{name}"));
            continue;
        }
        patterns.push(format!("Enum::{name} {{ .. }}"));
        // A check through one path is enough, because the `match` shows that all paths name the same type.
        if applied(path, &enumeration.generics) == ty {
            let path = format!("{path}::{name}");
            let function = if fields.is_constructible {
                scope.function("f", &format!("() -> {ty}"), &fields.literal(&path))
            } else {
                fields.reader(&scope, &ty, &path)
            };
            checks.push(Check::new(&path, function));
        }
    }
    if enumeration.has_stripped_variants || !is_exhaustive(item) || patterns.is_empty() {
        patterns.push("_".to_string());
    }
    // The glob import fails for a type alias, through which a program cannot import the variants.
    let body = format!("use {path}::{{self as Enum, *}}; match v {{ {} => {{}} }}", patterns.join(" | "));
    checks.push(Check::new(path, scope.function("f", &format!("(v: {ty})"), &body)));
    checks
}

pub(super) fn of_alias(printer: Printer, path: &str, alias: &TypeAlias) -> Vec<Check> {
    let function = same_type(printer, path, &alias.generics, &printer.ty(&alias.type_));
    let check = Check::new(path, function).or(format!("use {path};"));
    [check].into_iter().chain(defaults(printer, path, &alias.generics)).collect()
}

/// Checks the defaults of the generic parameters, if there are any.
fn defaults(printer: Printer, path: &str, generics: &Generics) -> Option<Check> {
    let mut required = Generics { params: Vec::new(), where_predicates: Vec::new() };
    let arguments = generics.params.iter().map(|parameter| match &parameter.kind {
        GenericParamDefKind::Type { default: Some(ty), .. } => printer.ty(ty),
        GenericParamDefKind::Const { default: Some(value), .. } => value.clone(),
        _ => {
            required.params.push(parameter.clone());
            parameter.name.clone()
        }
    });
    let explicit = format!("{path}<{}>", join(arguments, ", "));
    (required.params != generics.params)
        .then(|| Check::new(path, same_type(printer, path, &required, &explicit)))
}

fn same_type(printer: Printer, path: &str, generics: &Generics, ty: &str) -> String {
    printer.scope(generics).function(
        "f",
        &format!("(v: &{})", applied(path, generics)),
        &format!("is::<{ty}>(v)"),
    )
}

/// The type as signatures name it. Using it together with another path checks that both name one type.
fn preferred_type(printer: Printer, item: &Item, generics: &Generics) -> String {
    applied(&printer.api.path(printer.library, &item.id).expect("the type is exported"), generics)
}

fn is_exhaustive(item: &Item) -> bool {
    !item.attrs.contains(&Attribute::NonExhaustive)
}

fn implements_drop(printer: Printer, impls: &[Id]) -> bool {
    impls.iter().any(|id| match &printer.library.item(id).inner {
        ItemEnum::Impl(block) => block.trait_.as_ref().is_some_and(|path| path.path == "Drop"),
        _ => false,
    })
}
