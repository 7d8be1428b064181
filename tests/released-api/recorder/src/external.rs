//! The public paths of the types and traits of `std` and of third-party crates.
//!
//! rustdoc gives only the path of the definition, such as `core::ops::range::Range`. By convention the
//! outermost module re-exports the item. If a path from here is wrong, the checks that use it do not compile
//! and appear in `unchecked.txt`. The fix is an entry in [`MODULES`].

/// Exceptions to the convention: a prefix of the definition's path, and the module that exports the item.
const MODULES: &[(&str, &str)] = &[
    ("bytes::", "bytes"),
    ("http::", "axum::http"),
    ("imbl::", "imbl"),
    ("rcgen::", "rcgen"),
    ("tokio::net::tcp::split_owned::", "tokio::net::tcp"),
];

/// Crates that the workspace imports through another crate.
const FACADES: &[(&str, &str)] =
    &[("alloc", "std"), ("axum_core", "axum"), ("core", "std"), ("serde_core", "serde")];

/// Items of the prelude and of `support.rs`, by their module in `std`. The checks use them without a path.
const IN_SCOPE: &[(&str, &[&str])] = &[
    ("boxed", &["Box"]),
    ("clone", &["Clone"]),
    ("cmp", &["Eq", "Ord", "PartialEq", "PartialOrd"]),
    ("convert", &["AsRef", "From", "Into", "TryFrom"]),
    ("default", &["Default"]),
    ("fmt", &["Debug", "Display"]),
    ("future", &["Future"]),
    ("hash", &["Hash"]),
    ("iter", &["IntoIterator", "Iterator"]),
    ("marker", &["Copy", "Send", "Sized", "Sync", "Unpin"]),
    ("ops", &["Drop", "Fn", "FnMut", "FnOnce"]),
    ("option", &["Option"]),
    ("panic", &["RefUnwindSafe", "UnwindSafe"]),
    ("result", &["Result"]),
    ("string", &["String"]),
    ("vec", &["Vec"]),
];

/// The path by which a program refers to the item that is defined at `definition`.
pub(crate) fn public_path(definition: &[String]) -> String {
    let joined = definition.join("::");
    let [owner, modules @ .., name] = definition else { return joined };
    if let Some((_, module)) = MODULES.iter().find(|(prefix, _)| joined.starts_with(prefix)) {
        return format!("{module}::{name}");
    }
    let owner = FACADES.iter().find(|(inner, _)| inner == owner).map_or(owner.as_str(), |(_, facade)| facade);
    let Some(module) = modules.first() else { return format!("{owner}::{name}") };
    let in_scope = IN_SCOPE.iter().any(|(parent, names)| parent == module && names.contains(&name.as_str()));
    if owner == "std" && in_scope { name.clone() } else { format!("{owner}::{module}::{name}") }
}
