//! Parses a schema and its imports, and links them. An import is a reference or a built-in file, and is never
//! read from the file system.

use std::borrow::Cow;
use std::collections::BTreeMap;

use prost::Message;
use prost_reflect::prost_types::FileDescriptorProto;
use prost_reflect::{DescriptorPool, FileDescriptor};

use super::guard::{self, Declarations};
use super::print::{self, Style};
use super::{built_in, descriptor};
use crate::error::shorten;
use crate::limits::MAX_SCHEMA_BYTES;
use crate::{Dependency, ParseError};

/// The name of the schema's own file, as in Confluent's registry.
pub(super) const FILE_NAME: &str = "default";

/// The longest chain of imports.
pub(super) const MAX_IMPORT_DEPTH: usize = 100;

/// The longest text whose linking errors have a line number. With line numbers, prost-reflect takes quadratic
/// time for errors and options.
pub(super) const MAX_BYTES_WITH_LINES: usize = 16 << 10;

/// The encoded tag of Confluent's options, which all have the number 1088.
const CONFLUENT_OPTION_TAG: [u8; 2] = [0x82, 0x44];

/// A schema's file, in a pool with the files that it imports.
pub(super) struct Linked {
    pub(super) file: FileDescriptor,
    /// The canonical and the normalized text, if `file` was repaired.
    pub(super) written: Option<[String; 2]>,
    /// Why `file` cannot be used for payloads.
    pub(super) ambiguity: Option<String>,
}

impl From<FileDescriptor> for Linked {
    fn from(file: FileDescriptor) -> Linked {
        Linked { file, written: None, ambiguity: None }
    }
}

/// Links a `.proto` text.
pub(super) type Link<'a> = &'a dyn Fn(&str) -> Result<Linked, ParseError>;

/// Links a schema in either form.
pub(super) fn compile(text: &str, link: Link<'_>) -> Result<Linked, ParseError> {
    if text.trim().is_empty() {
        return Err(ParseError::Invalid("the schema is empty".to_owned()));
    }
    if is_descriptor_proto(text) {
        let file = DescriptorPool::global().get_file_by_name(descriptor::DESCRIPTOR_PROTO);
        return Ok(file.expect("prost-reflect includes descriptor.proto").into());
    }
    let Some(bytes) = descriptor::from_base64(text) else { return link(text) };
    let linked = link(&descriptor_as_text(&DescriptorPool::global(), &bytes)?)?;
    // Custom options can be read only now that their extensions are known.
    if linked.file.parent_pool().all_extensions().len() > 0 {
        return link(&descriptor_as_text(linked.file.parent_pool(), &bytes)?);
    }
    // Confluent's descriptors have its options without the import.
    if bytes.windows(2).any(|pair| pair == CONFLUENT_OPTION_TAG)
        && let Ok(text) =
            descriptor_as_text(link("import 'confluent/meta.proto';")?.file.parent_pool(), &bytes)
    {
        return link(&text);
    }
    Ok(linked)
}

/// Whether `text` is some version of `descriptor.proto`. Serializers register it as a reference unless they
/// skip known types. prost-reflect reads options with that file's messages, so the built-in one replaces it.
fn is_descriptor_proto(text: &str) -> bool {
    const MESSAGE: &str = "FileDescriptorProto";
    if let Some(bytes) = descriptor::from_base64(text) {
        return FileDescriptorProto::decode(&bytes[..]).is_ok_and(|file| {
            file.package() == "google.protobuf"
                && file.message_type.iter().any(|found| found.name() == MESSAGE)
        });
    }
    text.contains(MESSAGE)
        && guard::prepare_text(text).is_ok_and(|text| {
            let words: Vec<_> =
                text.split([' ', '\t', '\r', '\n', ';', '{', '}']).filter(|word| !word.is_empty()).collect();
            let has = |pair: [&str; 2]| words.windows(2).any(|found| found == pair);
            has(["package", "google.protobuf"]) && has(["message", MESSAGE])
        })
}

/// The `.proto` text of a reference in either form.
pub(super) fn reference_text(text: &str) -> Result<Cow<'_, str>, ParseError> {
    if is_descriptor_proto(text) {
        return Ok(format!("import public '{}';", descriptor::DESCRIPTOR_PROTO).into());
    }
    match descriptor::from_base64(text) {
        Some(bytes) => descriptor_as_text(&DescriptorPool::global(), &bytes).map(Cow::Owned),
        None => Ok(text.into()),
    }
}

fn descriptor_as_text(pool: &DescriptorPool, bytes: &[u8]) -> Result<String, ParseError> {
    let tree = descriptor::tree(pool, bytes)?;
    if descriptor::Node(&tree).text("syntax") == "editions" {
        return Err(editions_error());
    }
    descriptor::check_names(&tree, 0)?;
    let text = print::file(&tree, None, Style::Canonical);
    guard::at_most(text.len(), MAX_SCHEMA_BYTES, "bytes in canonical form")?;
    Ok(text)
}

/// Links a text by the rules of `protoc`.
pub(super) fn link(text: &str, dependencies: &[Dependency<'_>]) -> Result<FileDescriptor, ParseError> {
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
        add_to_pool(&mut self.pool, file)
    }

    fn import(&mut self, name: &str) -> Result<(), ParseError> {
        check_cycle(&self.importers, name)?;
        if self.pool.get_file_by_name(name).is_some() {
            Ok(())
        } else if let Some(file) = built_in::standard(name) {
            self.add_file(file)
        } else if let Some(&text) = self.references.get(name) {
            reference_text(text)
                .and_then(|text| self.add_text(name, &text))
                .map_err(|error| error.in_dependency(name))
        } else if let Some(text) = built_in::text(name) {
            self.add_text(name, &text)
        } else {
            Err(missing_import(name))
        }
    }
}

pub(super) fn add_to_pool(pool: &mut DescriptorPool, file: FileDescriptorProto) -> Result<(), ParseError> {
    pool.add_file_descriptor_proto(file).map_err(|error| {
        let line = error.line().map(|line| format!("line {}: ", line + 1)).unwrap_or_default();
        ParseError::Invalid(line + &shorten(&error.to_string()))
    })
}

pub(super) fn check_cycle(importers: &[String], name: &str) -> Result<(), ParseError> {
    if importers.iter().any(|importer| importer == name) {
        return Err(ParseError::Invalid(format!("{:?} imports itself", shorten(name))));
    }
    Ok(())
}

pub(super) fn missing_import(name: &str) -> ParseError {
    ParseError::Invalid(format!("the import {:?} is not the name of a reference or built in", shorten(name)))
}

fn editions_error() -> ParseError {
    ParseError::Invalid("Protobuf Editions are not supported: use the syntax proto3 or proto2".to_owned())
}

pub(super) fn parse(text: &str) -> Result<FileDescriptorProto, ParseError> {
    let text = guard::prepare_text(text)?;
    if text.trim_start().strip_prefix("edition").is_some_and(|rest| rest.trim_start().starts_with('=')) {
        return Err(editions_error());
    }
    let parsed = protox::file::File::from_source("", &text);
    parsed.map(FileDescriptorProto::from).map_err(|error| {
        // Only the debug form has the position: the file's name, which is empty, then `:line:column: `.
        let message = shorten(&format!("{error:?}"));
        ParseError::Invalid(message.strip_prefix(':').map(|rest| format!("line {rest}")).unwrap_or(message))
    })
}

#[cfg(test)]
#[path = "compile_test.rs"]
mod tests;
