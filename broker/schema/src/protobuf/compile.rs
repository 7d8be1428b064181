//! Parses a schema and its imports, and links them. An import is a reference or a built-in file, and is never
//! read from the file system.

use std::collections::BTreeMap;

use prost_reflect::prost_types::FileDescriptorProto;
use prost_reflect::{DescriptorPool, FileDescriptor};

use super::guard::{self, Declarations};
use super::print::{self, Style};
use super::{built_in, descriptor};
use crate::error::shorten;
use crate::limits::MAX_SCHEMA_BYTES;
use crate::{Dependency, ParseError};

/// The name of the schema's own file, as in Confluent's registry.
const FILE_NAME: &str = "default";

/// The longest chain of imports.
const MAX_IMPORT_DEPTH: usize = 100;

/// The longest text whose linking errors have a line number. With line numbers, prost-reflect takes quadratic
/// time for errors and options.
const MAX_BYTES_WITH_LINES: usize = 16 << 10;

/// The schema's file, in a pool with the files that it imports.
pub(super) fn compile(text: &str, dependencies: &[Dependency<'_>]) -> Result<FileDescriptor, ParseError> {
    if text.trim().is_empty() {
        return Err(ParseError::Invalid("the schema is empty".to_owned()));
    }
    let Some(bytes) = descriptor::from_base64(text) else { return link(text, dependencies) };
    let file = link(&descriptor_as_text(&DescriptorPool::global(), &bytes)?, dependencies)?;
    if file.parent_pool().all_extensions().len() == 0 {
        return Ok(file);
    }
    // Custom options can be read only now that their extensions are known.
    link(&descriptor_as_text(file.parent_pool(), &bytes)?, dependencies)
}

fn descriptor_as_text(pool: &DescriptorPool, bytes: &[u8]) -> Result<String, ParseError> {
    let tree = descriptor::tree(pool, bytes)?;
    descriptor::check_names(&tree, 0)?;
    let text = print::file(&tree, None, Style::Canonical);
    guard::at_most(text.len(), MAX_SCHEMA_BYTES, "bytes in canonical form")?;
    Ok(text)
}

fn link(text: &str, dependencies: &[Dependency<'_>]) -> Result<FileDescriptor, ParseError> {
    let mut linker = Linker {
        references: dependencies.iter().copied().collect(),
        pool: DescriptorPool::new(),
        declarations: Declarations::default(),
        importers: Vec::new(),
    };
    linker.add_text(FILE_NAME, text)?;
    Ok(linker.pool.get_file_by_name(FILE_NAME).expect("the file was just added"))
}

struct Linker<'a> {
    references: BTreeMap<&'a str, &'a str>,
    pool: DescriptorPool,
    declarations: Declarations,
    /// The files whose imports are being added, outermost first.
    importers: Vec<String>,
}

impl Linker<'_> {
    fn add_text(&mut self, name: &str, text: &str) -> Result<(), ParseError> {
        let mut file = parse(text)?;
        self.declarations.add_file(&file)?;
        file.name = Some(name.to_owned());
        if text.len() > MAX_BYTES_WITH_LINES || !self.importers.is_empty() {
            file.source_code_info = None;
        }
        self.add_file(file)
    }

    fn add_file(&mut self, file: FileDescriptorProto) -> Result<(), ParseError> {
        guard::at_most(self.importers.len(), MAX_IMPORT_DEPTH, "levels of imports")?;
        self.importers.push(file.name().to_owned());
        let mut imports: Vec<&String> = file.dependency.iter().collect();
        imports.sort_unstable();
        if let Some(pair) = imports.windows(2).find(|pair| pair[0] == pair[1]) {
            return Err(ParseError::Invalid(format!("{:?} is imported twice", shorten(pair[0]))));
        }
        imports.into_iter().try_for_each(|name| self.import(name))?;
        self.importers.pop();
        self.pool.add_file_descriptor_proto(file).map_err(|error| {
            let line = error.line().map(|line| format!("line {}: ", line + 1)).unwrap_or_default();
            ParseError::Invalid(line + &shorten(&error.to_string()))
        })
    }

    fn import(&mut self, name: &str) -> Result<(), ParseError> {
        if self.importers.iter().any(|importer| importer == name) {
            Err(ParseError::Invalid(format!("{:?} imports itself", shorten(name))))
        } else if self.pool.get_file_by_name(name).is_some() {
            Ok(())
        } else if let Some(file) = built_in::standard(name) {
            self.add_file(file)
        } else if let Some(&text) = self.references.get(name) {
            self.add_reference(name, text).map_err(|error| error.in_dependency(name))
        } else if let Some(text) = built_in::text(name) {
            self.add_text(name, &text)
        } else {
            let name = shorten(name);
            Err(ParseError::Invalid(format!(
                "the import {name:?} is not the name of a reference or built in"
            )))
        }
    }

    fn add_reference(&mut self, name: &str, text: &str) -> Result<(), ParseError> {
        match descriptor::from_base64(text) {
            Some(bytes) => self.add_text(name, &descriptor_as_text(&DescriptorPool::global(), &bytes)?),
            None => self.add_text(name, text),
        }
    }
}

fn parse(text: &str) -> Result<FileDescriptorProto, ParseError> {
    let parsed = protox::file::File::from_source("", &guard::prepare_text(text)?);
    parsed.map(FileDescriptorProto::from).map_err(|error| {
        // Only the debug form has the position: the file's name, which is empty, then `:line:column: `.
        let message = shorten(&format!("{error:?}"));
        ParseError::Invalid(message.strip_prefix(':').map(|rest| format!("line {rest}")).unwrap_or(message))
    })
}

#[cfg(test)]
#[path = "compile_test.rs"]
mod tests;
