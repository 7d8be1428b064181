//! Whether a reader's schema can read a writer's data, with the results of Java's `SchemaCompatibility`.
//!
//! Like Java, the check compares each pair of types once, and assumes that a pair is compatible while it is
//! comparing that pair. The order of the comparisons can therefore affect the result, and is Java's too.

use std::collections::BTreeMap;

use super::AvroSchema;
use super::types::{Kind, Record, Type, TypeId};
use crate::Incompatibility;
use crate::budget::Budget;
use crate::error::shorten;
use crate::limits::{MAX_COMPATIBILITY_DEPTH, MAX_COMPATIBILITY_STEPS, MAX_INCOMPATIBILITIES};

/// The steps that remembering a pair costs. They bound the memory of a check.
const STEPS_PER_REMEMBERED_PAIR: usize = 3;

/// The most missing symbols that a message lists.
const MAX_LISTED_SYMBOLS: usize = 10;

pub(super) fn check(reader: &AvroSchema, writer: &AvroSchema) -> Vec<Incompatibility> {
    let mut checker = Checker {
        reader: &reader.types,
        writer: &writer.types,
        budget: Budget::new(MAX_COMPATIBILITY_STEPS),
        compared: BTreeMap::new(),
        segments: Vec::new(),
        found: Vec::new(),
        ambiguous: None,
    };
    checker.compare(reader.root, writer.root, None, 0);
    if checker.budget.is_exhausted() {
        return vec![Incompatibility::too_complex()];
    }
    let mut reported = Vec::new();
    for finding in checker.ambiguous.iter().chain(&checker.found).take(MAX_INCOMPATIBILITIES) {
        let incompatibility = checker.explain(finding);
        if !reported.contains(&incompatibility) {
            reported.push(incompatibility);
        }
    }
    reported
}

/// The last segment of a path, as an index into [`Checker::segments`]. `None` is the root.
type Path = Option<usize>;

#[derive(Clone, Copy)]
enum Segment<'a> {
    Field(usize, &'a str),
    Items,
    Values,
    Branch(usize),
}

#[derive(Clone, Copy)]
enum Rule {
    Type,
    Name,
    FixedSize,
    EnumSymbols,
    MissingDefault,
    UnionBranch,
    AmbiguousAlias,
}

/// A violation. Most are discarded when another branch of a union fits, so the message is written later.
#[derive(Clone, Copy)]
struct Finding {
    rule: Rule,
    reader: TypeId,
    writer: TypeId,
    path: Path,
}

struct Checker<'a> {
    reader: &'a [Type],
    writer: &'a [Type],
    budget: Budget,
    /// The first violation of each pair that has been or is being compared.
    compared: BTreeMap<(TypeId, TypeId), Option<Finding>>,
    segments: Vec<(Path, Segment<'a>)>,
    found: Vec<Finding>,
    /// A field that matches several of the writer's. Java fails the whole check, even inside a union.
    ambiguous: Option<Finding>,
}

impl<'a> Checker<'a> {
    /// Adds the violations of one pair to `found`, and returns whether there are none.
    fn compare(&mut self, reader: TypeId, writer: TypeId, path: Path, depth: usize) -> bool {
        if depth > MAX_COMPATIBILITY_DEPTH {
            self.budget.exhaust();
        }
        if !self.budget.charge(1) {
            return true;
        }
        if let Some(&first) = self.compared.get(&(reader, writer)) {
            self.found.extend(first);
            return first.is_none();
        }
        let remember = has_parts(&self.reader[reader]) && has_parts(&self.writer[writer]);
        if remember {
            self.budget.charge(STEPS_PER_REMEMBERED_PAIR);
            self.compared.insert((reader, writer), None);
        }
        let before = self.found.len();
        self.compare_kinds(reader, writer, path, depth + 1);
        let first = self.found.get(before).copied();
        if remember {
            self.compared.insert((reader, writer), first);
        }
        first.is_none()
    }

    fn compare_kinds(&mut self, reader: TypeId, writer: TypeId, path: Path, depth: usize) {
        let (read, written) = (&self.reader[reader], &self.writer[writer]);
        let finding = |rule| Finding { rule, reader, writer, path };
        if let Some(named) = read.named.as_ref().filter(|_| read.kind.name() == written.kind.name())
            && self.budget.charge(named.aliases.len())
            && !names_match(read, written)
        {
            self.found.push(finding(Rule::Name));
        }
        match (&read.kind, &written.kind) {
            (_, Kind::Union(branches)) => {
                for (index, &branch) in branches.iter().enumerate() {
                    let Some(path) = self.extend(path, Segment::Branch(index)) else { return };
                    self.compare(reader, branch, Some(path), depth);
                }
            }
            (Kind::Union(branches), _) => self.find_branch(branches, finding(Rule::UnionBranch), depth),
            (Kind::Array(reader), Kind::Array(writer)) => {
                let path = self.extend(path, Segment::Items);
                self.compare(*reader, *writer, path, depth);
            }
            (Kind::Map(reader), Kind::Map(writer)) => {
                let path = self.extend(path, Segment::Values);
                self.compare(*reader, *writer, path, depth);
            }
            (Kind::Fixed(reader), Kind::Fixed(writer)) if reader != writer => {
                self.found.push(finding(Rule::FixedSize));
            }
            (Kind::Enum(reader), Kind::Enum(writer)) if !reader.has_valid_default() => {
                if self.budget.charge(writer.symbols.len())
                    && !writer.symbols.iter().all(|symbol| reader.positions.contains_key(symbol))
                {
                    self.found.push(finding(Rule::EnumSymbols));
                }
            }
            (Kind::Record(reader), Kind::Record(writer)) => {
                self.compare_fields(reader, writer, finding(Rule::MissingDefault), depth);
            }
            (Kind::Long, Kind::Int)
            | (Kind::Float, Kind::Int | Kind::Long)
            | (Kind::Double, Kind::Int | Kind::Long | Kind::Float)
            | (Kind::Bytes, Kind::String)
            | (Kind::String, Kind::Bytes) => {}
            (reader, writer) if reader.name() == writer.name() => {}
            _ => self.found.push(finding(Rule::Type)),
        }
    }

    /// Reports `missing` if no branch can read the writer's type. The violations of the branch with the same
    /// name follow it, because they say what to change.
    fn find_branch(&mut self, branches: &[TypeId], missing: Finding, depth: usize) {
        let before = self.found.len();
        self.found.push(missing);
        for &branch in branches {
            let start = self.found.len();
            if self.compare(branch, missing.writer, missing.path, depth) {
                return self.found.truncate(before);
            }
            if self.reader[branch].branch_name() != self.writer[missing.writer].branch_name() {
                self.found.truncate(start);
            }
        }
    }

    fn compare_fields(&mut self, reader: &'a Record, writer: &Record, missing: Finding, depth: usize) {
        for (index, field) in reader.fields.iter().enumerate() {
            self.budget.charge(field.aliases.len());
            let path @ Some(_) = self.extend(missing.path, Segment::Field(index, &field.name)) else {
                return;
            };
            let names = std::iter::once(&field.name).chain(&field.aliases);
            let mut matches = names.filter_map(|name| writer.positions.get(name));
            match (matches.next(), matches.next()) {
                (None, _) if field.default.is_some() => {}
                (None, _) => self.found.push(Finding { path, ..missing }),
                (Some(&position), None) => {
                    self.compare(field.type_id, writer.fields[position].type_id, path, depth);
                }
                (Some(_), Some(_)) => {
                    self.ambiguous = Some(Finding { rule: Rule::AmbiguousAlias, path, ..missing })
                }
            }
        }
    }

    /// The path with one more segment, or `None` if the budget is exhausted.
    fn extend(&mut self, path: Path, segment: Segment<'a>) -> Path {
        self.budget.charge(1).then(|| {
            self.segments.push((path, segment));
            self.segments.len() - 1
        })
    }

    /// The JSON pointer into the schema, and the names of the fields on the way.
    fn locate(&self, path: Path) -> (String, Vec<&str>) {
        let indexes: Vec<_> = std::iter::successors(path, |&index| self.segments[index].0).collect();
        let (mut pointer, mut names) = (String::new(), Vec::new());
        for &index in indexes.iter().rev() {
            match self.segments[index].1 {
                Segment::Field(position, name) => {
                    pointer.push_str(&format!("/fields/{position}/type"));
                    names.push(name);
                }
                Segment::Items => pointer.push_str("/items"),
                Segment::Values => pointer.push_str("/values"),
                Segment::Branch(position) => pointer.push_str(&format!("/{position}")),
            }
        }
        (pointer, names)
    }

    fn explain(&self, finding: &Finding) -> Incompatibility {
        let (read, written) = (&self.reader[finding.reader], &self.writer[finding.writer]);
        let (reader, writer) = (read.describe(), written.describe());
        let (mut path, names) = self.locate(finding.path);
        let subject = match names.as_slice() {
            [] => "the top-level type".to_owned(),
            names => format!("the field '{}'", shorten(&names.join("."))),
        };
        let (rule, attribute, problem) = match finding.rule {
            Rule::Type => (
                "TYPE_MISMATCH",
                "",
                format!("is {reader} for the reader, which cannot read the writer's {writer}"),
            ),
            Rule::Name => (
                "NAME_MISMATCH",
                "/name",
                format!(
                    "is {reader} for the reader and {writer} for the writer, and the reader has no such alias"
                ),
            ),
            Rule::FixedSize => (
                "FIXED_SIZE_MISMATCH",
                "/size",
                format!("has {} bytes for the reader and {} for the writer", size(read), size(written)),
            ),
            Rule::EnumSymbols => (
                "MISSING_ENUM_SYMBOLS",
                "/symbols",
                format!(
                    "is {reader}, which for the reader has no default and lacks the writer's symbols [{}]",
                    missing_symbols(read, written)
                ),
            ),
            Rule::MissingDefault => (
                "READER_FIELD_MISSING_DEFAULT_VALUE",
                "",
                format!(
                    "has no default value in the reader's schema and is missing in the writer's {writer}"
                ),
            ),
            Rule::UnionBranch => (
                "MISSING_UNION_BRANCH",
                "",
                format!("is a union in which the reader has no branch that can read the writer's {writer}"),
            ),
            Rule::AmbiguousAlias => (
                "AMBIGUOUS_FIELD_ALIAS",
                "",
                format!("matches several fields of the writer's {writer} by its aliases"),
            ),
        };
        if matches!(finding.rule, Rule::MissingDefault | Rule::AmbiguousAlias) {
            path.truncate(path.len().saturating_sub("/type".len()));
        }
        path.push_str(attribute);
        if path.is_empty() {
            path.push('/');
        }
        Incompatibility { path, rule, message: format!("{subject} {problem}") }
    }
}

fn has_parts(of: &Type) -> bool {
    matches!(of.kind, Kind::Array(_) | Kind::Map(_) | Kind::Union(_) | Kind::Enum(_) | Kind::Record(_))
}

/// Names match without their namespaces, and aliases with them. Java does not match an alias without a
/// namespace if the reader's type has one.
fn names_match(reader: &Type, writer: &Type) -> bool {
    let (Some(reader), Some(writer)) = (&reader.named, &writer.named) else { return true };
    reader.name.simple() == writer.name.simple()
        || (reader.aliases.contains(&writer.name)
            && (reader.name.namespace().is_empty() || !writer.name.namespace().is_empty()))
}

fn size(of: &Type) -> usize {
    if let Kind::Fixed(size) = of.kind { size } else { 0 }
}

fn missing_symbols(reader: &Type, writer: &Type) -> String {
    let (Kind::Enum(reader), Kind::Enum(writer)) = (&reader.kind, &writer.kind) else { return String::new() };
    let missing = writer.positions.keys().filter(|symbol| !reader.positions.contains_key(*symbol));
    missing.take(MAX_LISTED_SYMBOLS).map(String::as_str).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
#[path = "compatibility_test.rs"]
mod tests;
