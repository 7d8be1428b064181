//! Links a schema that `protoc` rejects but Confluent's registry or Karapace accepts.
//!
//! Those registries parse a file without linking it. They ignore missing imports and undeclared options, and
//! find a type in any reference or built-in file. So each file is repaired until prost-reflect can link it.
//! The repaired descriptor serves payloads, compatibility checks and `format=serialized`. The canonical text
//! is printed from the file as it was written, so it keeps what the repairs remove.

mod repair;
mod symbols;
mod syntax;
mod walk;

use std::collections::{BTreeMap, BTreeSet};

use prost::Message;
use prost_reflect::DescriptorPool;
use prost_reflect::prost_types::FileDescriptorProto;

use self::repair::Repairs;
use self::symbols::{Resolver, Symbols};
pub(super) use self::syntax::LIST_KEY;
use super::compile::{self, FILE_NAME, Linked, MAX_BYTES_WITH_LINES, MAX_IMPORT_DEPTH};
use super::guard::{self, Declarations};
use super::print::{self, Style};
use super::{built_in, descriptor};
use crate::origin::Origin;
use crate::{Dependency, ParseError};

/// The options that a repaired file keeps.
#[derive(Clone, Copy, PartialEq, Eq)]
enum KeptOptions {
    /// Those that Protobuf, a reference or a built-in file declares.
    Declared,
    /// Only those that affect the encoding. This is the second attempt, for a declared option with an invalid
    /// value.
    Encoding,
}

/// Each file that can be imported, by name. An invalid reference is an error only if it is imported.
type Files = BTreeMap<String, Result<FileDescriptorProto, ParseError>>;

pub(super) fn link(
    text: &str,
    dependencies: &[Dependency<'_>],
    origin: Origin,
) -> Result<Linked, ParseError> {
    let mut written = syntax::parse(text, origin)?;
    written.name = Some(FILE_NAME.to_owned());
    if text.len() > MAX_BYTES_WITH_LINES {
        written.source_code_info = None;
    }
    let (files, symbols) = importable_files(&written, dependencies)?;
    let attempt = |options| {
        let mut linker = Linker {
            files: &files,
            symbols: &symbols,
            options,
            pool: DescriptorPool::new(),
            declarations: Declarations::default(),
            repairs: Repairs::default(),
            importers: Vec::new(),
        };
        linker.add(written.clone(), origin).map(|resolved| (linker.pool, linker.repairs.ambiguity, resolved))
    };
    let (pool, ambiguity, resolved) =
        attempt(KeptOptions::Declared).or_else(|_| attempt(KeptOptions::Encoding))?;
    Ok(Linked {
        file: pool.get_file_by_name(FILE_NAME).expect("the file was just added"),
        written: Some([as_text(written, Style::Canonical)?, as_text(resolved, Style::Normalized)?]),
        ambiguity,
    })
}

fn as_text(mut file: FileDescriptorProto, style: Style) -> Result<String, ParseError> {
    file.source_code_info = None;
    repair::mark_map_entries(&mut file);
    let tree = descriptor::tree(&DescriptorPool::global(), &file.encode_to_vec())?;
    let text = syntax::restore(&print::file(&tree, None, style));
    // The registry stores this text, so it must be able to parse it again.
    match syntax::parse(&text, Origin::Stored) {
        Ok(_) => Ok(text),
        Err(error @ ParseError::Limit { .. }) => Err(error),
        Err(_) => Err(ParseError::Invalid("an option has a malformed value".to_owned())),
    }
}

/// The references and the built-in files, and what they and the schema declare.
fn importable_files(
    schema: &FileDescriptorProto,
    dependencies: &[Dependency<'_>],
) -> Result<(Files, Symbols), ParseError> {
    let pool = DescriptorPool::global();
    let standard =
        pool.files().map(|file| (file.name().to_owned(), Ok(file.file_descriptor_proto().clone())));
    let references = dependencies.iter().map(|&(name, text)| {
        let file = compile::reference_text(text).and_then(|text| syntax::parse(&text, Origin::Stored));
        (name.to_owned(), file)
    });
    let others =
        built_in::names().filter_map(|name| Some((name.to_owned(), compile::parse(&built_in::text(name)?))));
    let (mut files, mut symbols) = (Files::new(), Symbols::default());
    symbols.add(schema)?;
    for (name, mut file) in standard.chain(references).chain(others) {
        if name == FILE_NAME || files.contains_key(&name) {
            continue;
        }
        if let Ok(file) = &mut file {
            (file.name, file.source_code_info) = (Some(name.clone()), None);
            symbols.add(file)?;
        }
        files.insert(name, file);
    }
    Ok((files, symbols))
}

struct Linker<'a> {
    files: &'a Files,
    symbols: &'a Symbols,
    options: KeptOptions,
    pool: DescriptorPool,
    declarations: Declarations,
    repairs: Repairs,
    /// The files whose imports are being added, outermost first.
    importers: Vec<String>,
}

impl Linker<'_> {
    /// Repairs and links a file. Returns it with full type names and without the repairs.
    fn add(
        &mut self,
        mut file: FileDescriptorProto,
        origin: Origin,
    ) -> Result<FileDescriptorProto, ParseError> {
        guard::at_most(self.importers.len(), MAX_IMPORT_DEPTH, "levels of imports")?;
        self.importers.push(file.name().to_owned());
        let (found, missing): (BTreeSet<_>, BTreeSet<_>) =
            file.dependency.iter().cloned().partition(|name| self.files.contains_key(name));
        found.iter().try_for_each(|name| self.import(name))?;

        let mut resolver = Resolver::new(self.symbols, &self.pool, file.name(), &found, origin);
        let is_complete = resolver.qualify_types(&mut file);
        let resolved = file.clone();
        match (is_complete, origin, missing.first()) {
            (false, Origin::Stored, _) => repair::replace_unknown_types(&mut file, self.symbols),
            (false, Origin::New, Some(name)) => return Err(compile::missing_import(name)),
            // prost-reflect reports the unknown type with its line.
            _ => {}
        }
        repair::filter_options(&mut file, self.options, &mut resolver);
        let implicit = resolver.into_implicit_imports();
        implicit.iter().try_for_each(|name| self.import(name))?;
        self.importers.pop();

        repair::set_imports(&mut file, &found, implicit);
        if self.options == KeptOptions::Encoding {
            repair::remove_constraints(&mut file, origin);
        }
        if origin == Origin::Stored {
            repair::remove_undeclared_extensions(&mut file, &self.pool);
        }
        self.repairs.fix_declarations(&mut file, origin);
        self.declarations.add_file(&file)?;
        compile::add_to_pool(&mut self.pool, file).map(|()| resolved)
    }

    fn import(&mut self, name: &str) -> Result<(), ParseError> {
        compile::check_cycle(&self.importers, name)?;
        if self.pool.get_file_by_name(name).is_some() {
            Ok(())
        } else if let Some(file) = built_in::standard(name) {
            file.dependency.iter().try_for_each(|name| self.import(name))?;
            compile::add_to_pool(&mut self.pool, file)
        } else {
            let file = self.files.get(name).cloned().unwrap_or_else(|| Err(compile::missing_import(name)));
            file.and_then(|file| self.add(file, Origin::Stored))
                .map(drop)
                .map_err(|error| error.in_dependency(name))
        }
    }
}

#[cfg(test)]
#[path = "mod_test.rs"]
mod tests;
