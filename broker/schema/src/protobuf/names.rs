//! How the canonical text spells a reference to a type: as people do, and never so that it means another
//! type.

use std::collections::BTreeSet;

use prost_reflect::DescriptorPool;

/// The words that a parser does not take as the start of a type's name.
const KEYWORDS: &str = "bool bytes double enum extend extensions fixed32 fixed64 float group int32 int64 map \
    message oneof option optional repeated required reserved sfixed32 sfixed64 sint32 sint64 stream string \
    uint32 uint64";

/// The name of an enum that a repair has moved into a message, which has taken the enum's name.
pub(super) const WRAPPED_ENUM: &str = "WrappedEnum_";

/// The full names of everything in a pool that the first part of a relative name can mean.
pub(super) struct Names(BTreeSet<String>);

impl Names {
    pub(super) fn of(pool: &DescriptorPool) -> Names {
        let mut names = BTreeSet::new();
        for file in pool.files() {
            names.extend(scopes(file.package_name()).map(str::to_owned));
        }
        names.extend(pool.all_messages().map(|message| message.full_name().to_owned()));
        names.extend(pool.all_enums().map(|declared| declared.full_name().to_owned()));
        names.extend(pool.all_extensions().map(|extension| extension.full_name().to_owned()));
        for service in pool.services() {
            names.insert(service.full_name().to_owned());
            names.extend(service.methods().map(|method| method.full_name().to_owned()));
        }
        Names(names)
    }

    /// The spelling of the type with the full name `target` inside `scope`: the shortest one for a type in
    /// `package`, and the full name for any other.
    pub(super) fn shortest(&self, package: &str, scope: &str, target: &str) -> String {
        let mut shared = scopes(scope).take_while(|outer| outer.len() >= package.len());
        let relative = shared.find_map(|outer| {
            let name = target.strip_prefix(outer)?.strip_prefix('.')?;
            self.resolves(scope, outer, name).then_some(name)
        });
        relative.map_or_else(|| self.full(scope, target), str::to_owned)
    }

    /// The full name `target`, with a leading dot only if it needs one inside `scope`.
    pub(super) fn full(&self, scope: &str, target: &str) -> String {
        if self.resolves(scope, "", target) { target.to_owned() } else { format!(".{target}") }
    }

    /// Whether the search for `name`, from `scope` outwards, ends in `outer`.
    fn resolves(&self, scope: &str, outer: &str, name: &str) -> bool {
        let first = name.split('.').next().unwrap_or_default();
        !KEYWORDS.split(' ').any(|keyword| keyword == first)
            && scopes(scope).find(|candidate| self.0.contains(&join(candidate, first))) == Some(outer)
    }
}

/// `scope` and the scopes around it, innermost first. The last is empty.
pub(super) fn scopes(scope: &str) -> impl Iterator<Item = &str> {
    let outer = |scope: &str| (!scope.is_empty()).then(|| scope.rfind('.').unwrap_or(0));
    std::iter::successors(Some(scope), move |scope| Some(&scope[..outer(scope)?]))
}

/// The full name of `name` in `scope`.
pub(super) fn join(scope: &str, name: &str) -> String {
    if scope.is_empty() { name.to_owned() } else { format!("{scope}.{name}") }
}

/// `name` without its underscores, and with a capital after each: a field's default JSON name.
pub(super) fn camel_case(name: &str) -> String {
    let mut words = name.split('_');
    let first = words.next().unwrap_or_default().to_owned();
    words.fold(first, |joined, word| joined + &capitalize(word))
}

/// The name of the message that `map<K, V> field` declares.
pub(super) fn map_entry(field: &str) -> String {
    capitalize(&camel_case(field)) + "Entry"
}

fn capitalize(word: &str) -> String {
    let mut letters = word.chars();
    letters.next().map(|first| first.to_ascii_uppercase()).into_iter().chain(letters).collect()
}
