//! The libraries of a release, and the public paths of their items.
//!
//! rustdoc identifies an item of another crate by the path of its definition, which may lead through private
//! modules. This module follows all `pub use` declarations to find the paths that a program can write.

use crate::{Result, external};
use rustdoc_types::{Crate, FORMAT_VERSION, Id, Item, ItemEnum, ItemKind};
use std::collections::HashMap;
use std::path::{Path, PathBuf};

/// One library of the release.
pub(crate) struct Library {
    /// The name by which the generated program imports it. An internal library is not imported.
    pub alias: String,
    /// Whether only those items are released that another library re-exports.
    pub is_internal: bool,
    pub rmeta: PathBuf,
    pub docs: Crate,
}

impl Library {
    pub(crate) fn read(alias: &str, json: &Path, rmeta: &Path) -> Result<Library> {
        let text = std::fs::read_to_string(json).map_err(|why| format!("{}: {why}", json.display()))?;
        let docs = serde_json::from_str(&text).map_err(|why| {
            let json = json.display();
            format!("{json}: {why}; if its format_version is not {FORMAT_VERSION}, update rustdoc-types")
        })?;
        Ok(Library { alias: alias.to_string(), is_internal: false, rmeta: rmeta.to_path_buf(), docs })
    }

    pub(crate) fn item(&self, id: &Id) -> &Item {
        &self.docs.index[id]
    }

    pub(crate) fn definition(&self, id: &Id) -> Option<Definition<'_>> {
        self.docs.paths.get(id).map(|summary| (summary.path.as_slice(), summary.kind))
    }
}

/// The path and kind of an item's definition. Unlike an [`Id`], it is the same in every library's JSON.
pub(crate) type Definition<'a> = (&'a [String], ItemKind);

/// An item, and the library that defines it.
type Located<'a> = (&'a Library, &'a Item);

/// One public path.
pub(crate) struct Export<'a> {
    pub path: String,
    /// `None` for a re-export of a third-party item.
    pub target: Option<Located<'a>>,
    /// Whether the path leads through a glob import, as deprecated aliases do.
    through_glob: bool,
}

/// The public items of all libraries.
pub(crate) struct Api<'a> {
    pub libraries: &'a [Library],
    pub exports: Vec<Export<'a>>,
    items: HashMap<Definition<'a>, Located<'a>>,
    /// The path by which signatures refer to each item.
    preferred_paths: HashMap<Definition<'a>, String>,
}

impl<'a> Api<'a> {
    pub(crate) fn new(libraries: &'a [Library]) -> Result<Self> {
        let items = libraries.iter().flat_map(|library| {
            let local = library.docs.index.values().filter(|item| item.crate_id == 0);
            local.filter_map(move |item| Some((library.definition(&item.id)?, (library, item))))
        });
        let mut api =
            Api { libraries, exports: Vec::new(), items: items.collect(), preferred_paths: HashMap::new() };
        for library in libraries.iter().filter(|library| !library.is_internal) {
            api.export_members((library, library.item(&library.docs.root)), &library.alias, false)?;
        }
        api.exports.sort_by_cached_key(|Export { path, target, through_glob }| {
            let in_other_crate = target.is_some_and(|(library, _)| crate_of(path) != library.alias);
            (in_other_crate, *through_glob, path.len(), path.clone())
        });
        for export in &api.exports {
            if let Some(definition) = export.target.and_then(|(library, item)| library.definition(&item.id)) {
                api.preferred_paths.entry(definition).or_insert_with(|| export.path.clone());
            }
        }
        Ok(api)
    }

    /// A public path of the item that has `id` in the library's JSON.
    pub(crate) fn path(&self, library: &'a Library, id: &Id) -> Option<String> {
        let definition @ (path, _) = library.definition(id)?;
        if self.libraries.iter().any(|library| name(library.item(&library.docs.root)) == path[0]) {
            self.preferred_paths.get(&definition).cloned()
        } else {
            Some(external::public_path(path))
        }
    }

    /// The item that has `id` in the library's JSON, unless it is a third-party item.
    pub(crate) fn locate(&self, library: &'a Library, id: &Id) -> Option<Located<'a>> {
        match library.docs.index.get(id) {
            Some(item) if item.crate_id == 0 => Some((library, item)),
            _ => self.items.get(&library.definition(id)?).copied(),
        }
    }

    fn export_members(
        &mut self,
        (library, parent): Located<'a>,
        prefix: &str,
        through_glob: bool,
    ) -> Result<()> {
        let members = match &parent.inner {
            ItemEnum::Module(module) => &module.items,
            ItemEnum::Enum(enumeration) => &enumeration.variants,
            _ => unreachable!("only modules and enums have members that a program can import"),
        };
        for member in members.iter().map(|id| library.item(id)) {
            let (name, target) = match &member.inner {
                ItemEnum::Use(import) => {
                    let target = import.id.and_then(|id| self.locate(library, &id));
                    if import.is_glob {
                        let unknown = || format!("{prefix}: cannot list the items of `{}::*`", import.source);
                        self.export_members(target.ok_or_else(unknown)?, prefix, true)?;
                        continue;
                    }
                    (import.name.as_str(), target)
                }
                ItemEnum::Module(module) if module.is_stripped => continue,
                _ => (name(member), Some((library, member))),
            };
            let path = format!("{prefix}::{name}");
            if let Some(module) = target.filter(|(_, item)| matches!(item.inner, ItemEnum::Module(_))) {
                self.export_members(module, &path, through_glob)?;
            }
            self.exports.push(Export { path, target, through_glob });
        }
        Ok(())
    }
}

/// The name of an item other than an impl or an import.
pub(crate) fn name(item: &Item) -> &str {
    item.name.as_deref().expect("only impls and imports have no name")
}

/// The first segment of a path.
pub(crate) fn crate_of(path: &str) -> &str {
    path.split_once("::").map_or(path, |(first, _)| first)
}
