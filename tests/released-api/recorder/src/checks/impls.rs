//! Checks impl blocks: the methods and constants of each type, and the traits that it implements.

use super::{Check, implements, of_member};
use crate::api::name;
use crate::syntax::{Printer, Scope, UNNAMEABLE, applied, join};
use rustdoc_types::{Enum, Impl, Item, ItemEnum, Struct, Type};
use std::collections::{BTreeMap, BTreeSet};

/// The name for the elided lifetimes in the header of an impl.
const ELIDED: &str = "'elided";

/// Traits that are no part of the API: stable Rust cannot name them, and no program can call `Drop::drop`.
const IGNORED_TRAITS: &[&str] = &["Drop", "Freeze", "StructuralPartialEq", "TrivialClone", "UnsafeUnpin"];

pub(super) fn checks(printer: Printer) -> Vec<Check> {
    let mut checks = Vec::new();
    // The impls of a type share one line if they have the same generics.
    let mut traits: BTreeMap<(String, String, Scope), BTreeSet<String>> = BTreeMap::new();
    for item in printer.library.docs.index.values() {
        let ItemEnum::Impl(block) = &item.inner else { continue };
        let is_ignored =
            block.trait_.as_ref().is_some_and(|path| IGNORED_TRAITS.contains(&path.path.as_str()));
        // rustdoc copies a blanket impl to each type that it covers. The original is checked.
        if is_ignored || block.is_negative || block.blanket_impl.is_some() || item.crate_id != 0 {
            continue;
        }
        let ty = Printer { elided: Some(ELIDED), ..printer }.ty(&block.for_);
        let printer = Printer { self_type: &ty, ..printer };
        let subject = subject(printer, block);
        if ty == UNNAMEABLE {
            // `unnameable` lists the type.
            continue;
        }
        let bound = block.trait_.as_ref().map(|path| Printer { elided: Some(ELIDED), ..printer }.path(path));
        if printer.library.is_internal && bound.iter().chain([&ty]).any(|text| has_unnameable(text)) {
            continue;
        }
        let mut scope = scope(printer, block);
        if bound.iter().chain([&ty]).any(|text| text.contains(ELIDED)) {
            scope.lifetimes.push(ELIDED.to_string());
        }
        if let Some(bound) = bound {
            checks.extend(associated_types(printer, &scope, &subject, &format!("{ty} as {bound}"), block));
            let bounds = traits.entry((subject, ty, scope)).or_default();
            bounds.insert(bound);
            if !matches!(block.for_, Type::ResolvedPath(_)) {
                bounds.insert("?Sized".to_string());
            }
        } else {
            let members = block.items.iter().map(|id| printer.library.item(id));
            checks.extend(members.flat_map(|member| of_member(printer, &scope, &subject, &ty, member)));
        }
    }
    for ((subject, ty, scope), bounds) in traits {
        checks.push(Check::new(&subject, implements(&scope, &ty, &join(bounds, " + "))));
    }
    checks
}

/// Whether a printed type or trait contains an item without a public path.
fn has_unnameable(text: &str) -> bool {
    text.split(|c: char| !c.is_alphanumeric() && c != '_' && c != '\'').any(|word| word == UNNAMEABLE)
}

/// The path of the implementing type if this library defines it, and otherwise the library.
fn subject(Printer { api, library, .. }: Printer, block: &Impl) -> String {
    let path = match &block.for_ {
        Type::ResolvedPath(path) if library.docs.index.contains_key(&path.id) => api.path(library, &path.id),
        _ => None,
    };
    path.unwrap_or_else(|| library.alias.clone())
}

/// The generics of the impl. For an auto trait, rustdoc omits the bounds that the type itself declares.
fn scope(printer: Printer, block: &Impl) -> Scope {
    let scope = printer.scope(&block.generics);
    if block.is_synthetic
        && let Type::ResolvedPath(path) = &block.for_
        && let ItemEnum::Struct(Struct { generics, .. }) | ItemEnum::Enum(Enum { generics, .. }) =
            &printer.library.item(&path.id).inner
    {
        return printer.scope(generics).and(&scope);
    }
    scope
}

/// Checks the value of each associated type. `owner` is `Type as Trait`.
fn associated_types(printer: Printer, scope: &Scope, subject: &str, owner: &str, block: &Impl) -> Vec<Check> {
    let check = |member: &Item| {
        let ItemEnum::AssocType { generics, type_: Some(ty), .. } = &member.inner else { return None };
        let signature = format!("(v: &<{owner}>::{})", applied(name(member), generics));
        let body = format!("is::<{}>(v)", printer.ty(ty));
        Some(Check::new(subject, scope.and(&printer.scope(generics)).function("f", &signature, &body)))
    };
    block.items.iter().map(|id| printer.library.item(id)).filter_map(check).collect()
}
