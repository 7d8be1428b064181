//! Turns each public item into checks: lines of Rust that stop compiling after an incompatible change.
//!
//! No line depends on another, so each compiler error belongs to one item, and releases can share lines.

mod functions;
mod impls;
mod traits;
mod types;

use crate::api::{Api, Export, Library, name};
use crate::syntax::{Printer, Scope, applied};
use rustdoc_types::{Item, ItemEnum, Type};
use std::collections::VecDeque;

/// One property of an item.
pub(crate) struct Check {
    /// The item's path.
    pub subject: String,
    /// What is not checked, and why.
    pub limitation: Option<String>,
    /// The lines that the compiler has not rejected, strictest first.
    candidates: VecDeque<String>,
    kind: Kind,
}

/// Determines what it means if the compiler rejects a line.
enum Kind {
    /// The release has the property, so the recorder failed to express it.
    Known,
    /// The release lacks the property, which only the compiler can determine.
    Probe,
    /// The release lacks the property in general, but may have it for some type arguments.
    GenericProbe,
}

impl Check {
    /// A check of a property that the release is known to have.
    fn new(subject: &str, items: String) -> Check {
        Check { kind: Kind::Known, ..Check::probe(subject, items) }
    }

    fn probe(subject: &str, items: String) -> Check {
        Check {
            subject: subject.to_string(),
            limitation: None,
            candidates: VecDeque::new(),
            kind: Kind::Probe,
        }
        .or(items)
    }

    /// Checks only that the path exists.
    fn import(path: &str, limitation: Option<&str>) -> Check {
        Check { limitation: limitation.map(String::from), ..Check::new(path, format!("use {path};")) }
    }

    fn unchecked(subject: &str, reason: &str) -> Check {
        Check { candidates: VecDeque::new(), ..Check::import(subject, Some(reason)) }
    }

    /// Adds a weaker candidate.
    fn or(mut self, items: String) -> Check {
        let line = format!("const _: () = {{ {items} }};");
        if !self.candidates.contains(&line) {
            self.candidates.push_back(line);
        }
        self
    }

    /// The strictest line that the compiler has not rejected.
    pub(crate) fn line(&self) -> Option<&str> {
        self.candidates.front().map(String::as_str)
    }

    /// Discards the current line, for which the compiler reported `error`.
    pub(crate) fn reject(&mut self, error: &str) {
        let line = self.candidates.pop_front().expect("the compiler rejected a line");
        let is_limitation = match self.kind {
            Kind::Known => true,
            Kind::Probe => false,
            Kind::GenericProbe => self.candidates.is_empty(),
        };
        if is_limitation {
            self.limitation = Some(format!("rustc reports \"{error}\" for {line}"));
        }
    }
}

/// The checks of all libraries, in an order that depends only on the API.
pub(crate) fn all(api: &Api) -> Vec<Check> {
    let mut checks: Vec<Check> = api.exports.iter().flat_map(|export| of_export(api, export)).collect();
    checks.extend(api.libraries.iter().flat_map(|library| impls::checks(Printer::new(api, library))));
    let released = api.libraries.iter().filter(|library| !library.is_internal);
    checks.extend(released.flat_map(|library| unnameable(api, library)));
    checks.sort_by(|a, b| (&a.subject, a.line()).cmp(&(&b.subject, b.line())));
    checks
}

/// Lists the `pub` types and traits in private modules. A signature may expose them to a program.
fn unnameable<'a>(api: &Api<'a>, library: &'a Library) -> Vec<Check> {
    let reason = "it has no public path, so its members and impls are not checked";
    let items = library.docs.index.values().filter(|item| item.crate_id == 0);
    items
        .filter(|item| matches!(item.inner, ItemEnum::Struct(_) | ItemEnum::Enum(_) | ItemEnum::Trait(_)))
        .filter(|item| api.path(library, &item.id).is_none())
        .map(|item| Check::unchecked(&format!("{}::…::{}", library.alias, name(item)), reason))
        .collect()
}

fn of_export(api: &Api, Export { path, target, .. }: &Export) -> Vec<Check> {
    let only_path = |reason| vec![Check::import(path, Some(&format!("only the path is checked: {reason}")))];
    let Some((library, item)) = *target else { return only_path("it is a third-party item") };
    let printer = Printer::new(api, library);
    match &item.inner {
        ItemEnum::Module(_) | ItemEnum::Variant(_) => vec![Check::import(path, None)],
        ItemEnum::Struct(structure) => types::of_struct(printer, path, item, structure),
        ItemEnum::Enum(enumeration) => types::of_enum(printer, path, item, enumeration),
        ItemEnum::TypeAlias(alias) => types::of_alias(printer, path, alias),
        ItemEnum::Trait(definition) => traits::checks(printer, path, item, definition),
        ItemEnum::Function(function) => functions::checks(printer, &Scope::default(), path, path, function),
        ItemEnum::Constant { type_, .. } => of_constant(printer, &Scope::default(), path, path, type_),
        ItemEnum::Static(value) => {
            vec![Check::new(
                path,
                format!("fn f() {{ is::<{}>(&raw const {path}) }}", printer.ty(&value.type_)),
            )]
        }
        ItemEnum::Macro(_) => {
            only_path("rustdoc gives no input for a macro; src/supplement.rs has to invoke it")
        }
        _ => only_path("the recorder does not support this kind of item"),
    }
}

/// The checks of a function or constant of an impl or a trait. `owner` is `Type` or `Type as Trait`.
fn of_member(printer: Printer, scope: &Scope, parent: &str, owner: &str, member: &Item) -> Vec<Check> {
    let name = name(member);
    let (subject, path) = (format!("{parent}::{name}"), format!("<{owner}>::{name}"));
    match &member.inner {
        ItemEnum::Function(function) => functions::checks(printer, scope, &subject, &path, function),
        ItemEnum::AssocConst { type_, .. } => of_constant(printer, scope, &subject, &path, type_),
        ItemEnum::AssocType { generics, bounds, .. } => {
            let ty = applied(&path, generics);
            vec![Check::new(
                &subject,
                implements(&scope.and(&printer.scope(generics)), &ty, &printer.bounds(bounds)),
            )]
        }
        _ => unreachable!("an associated item is a function, a constant or a type"),
    }
}

/// Checks the type of a constant. A struct or enum value that is valid as a pattern has to remain so.
fn of_constant(printer: Printer, scope: &Scope, subject: &str, path: &str, ty: &Type) -> Vec<Check> {
    let body = format!("is::<{}>(&const {{ {path} }})", printer.ty(ty));
    let mut checks = vec![Check::new(subject, scope.function("f", "()", &body))];
    if matches!(ty, Type::ResolvedPath(_) | Type::Generic(_)) {
        checks.push(Check::probe(subject, scope.function("f", "()", &format!("if let {path} = any() {{}}"))));
    }
    checks
}

/// A function that compiles if `ty` satisfies `bounds`.
fn implements(scope: &Scope, ty: &str, bounds: &str) -> String {
    let bounds = if bounds.is_empty() { "Sized" } else { bounds };
    scope.function("f", &format!("(v: Box<{ty}>) -> Box<impl {bounds}>"), "v")
}
