//! Finds types and options as Confluent's registry does: from the innermost scope outwards, in every
//! reference and built-in file, whether or not it is imported.

use std::collections::{BTreeMap, BTreeSet};

use prost_reflect::DescriptorPool;
use prost_reflect::prost_types::{
    DescriptorProto, EnumDescriptorProto, FieldDescriptorProto, FileDescriptorProto,
};

use super::walk;
use crate::ParseError;
use crate::origin::Origin;
use crate::protobuf::guard::{self, MAX_DECLARATIONS, MAX_NAME_BYTES};
use crate::protobuf::names::{join, scopes};

/// The files that declare each full name, in the order in which they were added.
type Table = BTreeMap<String, Vec<String>>;

/// The most files that are remembered for one name. It bounds the time of a search.
const MAX_FILES_PER_NAME: usize = 8;

/// The types and extensions of all files.
#[derive(Default)]
pub(super) struct Symbols {
    types: Table,
    extensions: Table,
    /// The full name of each type, under its parts in reverse order.
    reversed: BTreeMap<String, String>,
    count: usize,
}

impl Symbols {
    pub(super) fn add(&mut self, file: &FileDescriptorProto) -> Result<(), ParseError> {
        self.add_scope(file.name(), file.package(), &file.message_type, &file.enum_type, &file.extension)
    }

    fn add_scope(
        &mut self,
        file: &str,
        scope: &str,
        messages: &[DescriptorProto],
        enums: &[EnumDescriptorProto],
        extensions: &[FieldDescriptorProto],
    ) -> Result<(), ParseError> {
        guard::at_most(scope.len().max(file.len()), MAX_NAME_BYTES, "bytes in a name")?;
        self.count += messages.len() + enums.len() + extensions.len();
        guard::at_most(self.count, MAX_DECLARATIONS, "messages, fields, enums and enum values")?;
        for name in
            messages.iter().map(DescriptorProto::name).chain(enums.iter().map(EnumDescriptorProto::name))
        {
            let name = join(scope, name);
            self.reversed.insert(reverse(&name), name.clone());
            insert(&mut self.types, name, file);
        }
        for extension in extensions {
            insert(&mut self.extensions, join(scope, extension.name()), file);
        }
        messages.iter().try_for_each(|message| {
            let name = join(scope, message.name());
            self.add_scope(file, &name, &message.nested_type, &message.enum_type, &message.extension)
        })
    }

    /// Whether `name` is a dot and the full name of a type.
    pub(super) fn has_type(&self, name: &str) -> bool {
        name.strip_prefix('.').is_some_and(|name| self.types.contains_key(name))
    }

    /// The only type whose full name ends with the parts of `name`. Karapace accepts such a name.
    fn only_type_ending_with(&self, name: &str) -> Option<&str> {
        let prefix = reverse(name.trim_start_matches('.'));
        let mut found = self.reversed.range(prefix.clone()..).take_while(|(key, _)| key.starts_with(&prefix));
        found.next().filter(|_| found.next().is_none()).map(|(_, name)| name.as_str())
    }
}

fn insert(table: &mut Table, name: String, file: &str) {
    let files = table.entry(name).or_default();
    if files.len() < MAX_FILES_PER_NAME {
        files.push(file.to_owned());
    }
}

fn reverse(name: &str) -> String {
    name.rsplit('.').flat_map(|part| [part, "."]).collect()
}

/// Resolves the names in one file.
pub(super) struct Resolver<'a> {
    symbols: &'a Symbols,
    /// The files that are linked already.
    pool: &'a DescriptorPool,
    /// The file itself and those that it imports.
    visible: BTreeSet<String>,
    /// The other files that it uses.
    implicit: BTreeSet<String>,
    origin: Origin,
}

impl<'a> Resolver<'a> {
    pub(super) fn new(
        symbols: &'a Symbols,
        pool: &'a DescriptorPool,
        file: &str,
        imports: &BTreeSet<String>,
        origin: Origin,
    ) -> Resolver<'a> {
        let visible = imports.iter().cloned().chain([file.to_owned()]).collect();
        Resolver { symbols, pool, visible, implicit: BTreeSet::new(), origin }
    }

    /// Replaces each type's name with a dot and its full name. Returns whether all types were found.
    pub(super) fn qualify_types(&mut self, file: &mut FileDescriptorProto) -> bool {
        let (symbols, mut is_complete) = (self.symbols, true);
        walk::type_names(file, &mut |scope, name| {
            let found = self.find(&symbols.types, scope, name).or_else(|| {
                let full = symbols.only_type_ending_with(name).filter(|_| self.origin == Origin::Stored)?;
                self.find(&symbols.types, "", full)
            });
            match found {
                Some(full) => *name = full,
                None => is_complete = false,
            }
        });
        is_complete
    }

    /// A dot and the full name of the extension `name`.
    pub(super) fn extension(&mut self, scope: &str, name: &str) -> Option<String> {
        self.find(&self.symbols.extensions, scope, name)
    }

    /// A declaration in a visible file takes precedence, also over one in a nearer scope.
    fn find(&mut self, table: &Table, scope: &str, name: &str) -> Option<String> {
        let (scope, name) = name.strip_prefix('.').map_or((scope, name), |full| ("", full));
        let found: Vec<_> =
            scopes(scope).filter_map(|outer| table.get_key_value(&join(outer, name))).collect();
        if let Some((full, _)) =
            found.iter().find(|(_, files)| files.iter().any(|file| self.visible.contains(file)))
        {
            return Some(format!(".{full}"));
        }
        let (full, files) = found.first()?;
        let linked = files.iter().find(|file| self.pool.get_file_by_name(file).is_some());
        self.implicit.insert(linked.or(files.first())?.clone());
        Some(format!(".{full}"))
    }

    /// The files that the file uses and does not import.
    pub(super) fn into_implicit_imports(self) -> BTreeSet<String> {
        self.implicit
    }
}
