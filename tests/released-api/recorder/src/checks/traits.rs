//! Checks a trait, both for the programs that call its methods and for those that implement it.

use super::{Check, functions, implements, of_member};
use crate::api::name;
use crate::syntax::{Printer, Scope, applied, enclose, join};
use rustdoc_types::{Item, ItemEnum, Trait};

/// A type parameter that stands for any implementation of the trait.
const ANY: &str = "Any";

pub(super) fn checks(printer: Printer, path: &str, item: &Item, definition: &Trait) -> Vec<Check> {
    let bound = applied(path, &definition.generics);
    let caller = Printer { self_type: ANY, ..printer };
    let mut scope = caller.scope(&definition.generics);
    scope.parameters.push(ANY.to_string());
    scope.predicates.push(format!("{ANY}: {bound}"));
    let members: Vec<&Item> = definition.items.iter().map(|id| printer.library.item(id)).collect();
    let required: Vec<&Item> = members.iter().copied().filter(|member| is_required(member)).collect();
    let preferred = printer.api.path(printer.library, &item.id).expect("the trait is exported");
    let implied =
        applied(&preferred, &definition.generics) + &enclose(" + ", [caller.bounds(&definition.bounds)], "");

    let mut checks = vec![
        Check::new(path, implements(&scope, ANY, &implied)),
        Check::new(path, implementation(printer, &scope, &bound, definition, &required)),
        // A program may also override the provided items.
        Check::new(path, implementation(printer, &scope, &bound, definition, &members)),
    ];
    if definition.is_dyn_compatible {
        let types = members.iter().filter(|member| matches!(member.inner, ItemEnum::AssocType { .. }));
        let types = types.map(|member| format!("{0} = {ANY}::{0}", name(member)));
        let arguments = definition.generics.params.iter().map(|parameter| parameter.name.clone());
        let signature = format!("(v: &{ANY}) -> &dyn {path}{}", enclose("<", arguments.chain(types), ">"));
        checks.push(Check::new(path, scope.function("f", &signature, "v")));
        // The methods have to remain callable on a trait object.
        scope.predicates.push(format!("{ANY}: ?Sized"));
    }
    let owner = format!("{ANY} as {bound}");
    checks.extend(members.iter().flat_map(|member| of_member(caller, &scope, path, &owner, member)));
    checks
}

fn is_required(member: &Item) -> bool {
    match &member.inner {
        ItemEnum::Function(function) => !function.has_body,
        other => matches!(
            other,
            ItemEnum::AssocConst { value: None, .. } | ItemEnum::AssocType { type_: None, .. }
        ),
    }
}

/// Implements the trait for a new struct.
///
/// The impl assumes the released supertraits in its `where` clause, and the struct implements nothing, so a
/// new supertrait is an error. Likewise, an associated type is a type parameter with the released bounds.
fn implementation(
    printer: Printer,
    scope: &Scope,
    bound: &str,
    definition: &Trait,
    members: &[&Item],
) -> String {
    let mut scope = scope.clone();
    scope.lifetimes.push("'user".to_string());
    scope.predicates.push(format!("Self: {}", printer.bounds(&definition.bounds)));
    let mut parameters = vec![ANY.to_string()];
    let mut items = Vec::new();
    for member in members {
        let name = name(member);
        items.push(match &member.inner {
            ItemEnum::Function(function) => functions::definition(printer, name, function),
            ItemEnum::AssocConst { type_, .. } => format!("const {name}: {} = panic!();", printer.ty(type_)),
            ItemEnum::AssocType { generics, bounds, .. } if generics.params.is_empty() => {
                parameters.push(format!("User{name}"));
                scope
                    .predicates
                    .push(format!("User{name}: {}", printer.bounds(bounds).replace("Self::", "User")));
                format!("type {name} = User{name};")
            }
            // A type parameter cannot have parameters, so this type comes from another implementation.
            ItemEnum::AssocType { generics, .. } => {
                let own = printer.scope(generics);
                format!(
                    "type {name}{} = {ANY}::{}{};",
                    own.declaration(),
                    applied(name, generics),
                    own.where_clause()
                )
            }
            _ => unreachable!("an associated item is a function, a constant or a type"),
        });
    }
    let user = format!("User<'user, ({},)>", parameters.join(", "));
    let scope = scope.and(&Scope { parameters, ..Scope::default() });
    let header = format!("impl{} {bound} for {user}{}", scope.declaration(), scope.where_clause());
    format!("struct User<'a, T>(NoAutoTraits<'a, T>); {header} {{ {} }}", join(items, " "))
}
