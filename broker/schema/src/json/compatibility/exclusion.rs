//! Checks that no value of the writer matches two members of the reader's `oneOf`, which would reject it.

use serde_json::Value;

use super::objects::Model;
use super::view::{Kind, View, Views};
use super::{Checker, Findings};

/// How many levels of members and properties the search for a difference between two members descends.
const LEVELS_MAX: usize = 8;

impl Checker<'_> {
    pub(super) fn compare_exclusion(&mut self, reader: View, writer: View, found: &mut Findings) {
        let readers = self.reader.members(reader);
        let is_choice = writer.kind.combinator().is_some_and(|combinator| combinator != "allOf");
        let writers = if is_choice { self.writer.members(writer) } else { vec![writer] };
        // An unchanged member of a `oneOf` matches no value that the writer wrote for another member.
        let (mut changed, mut unchanged) = (Vec::new(), vec![0; writers.len()]);
        let count = if writer.kind == Kind::OneOf { writers.len() } else { 0 };
        for (index, member) in readers.into_iter().enumerate() {
            let mut candidates = (0..count).map(|at| (index + at) % count);
            match candidates
                .find(|&at| self.budget.is_exhausted() || self.is_same(member.node, writers[at].node))
            {
                Some(at) => unchanged[at] += 1,
                None => changed.push(member),
            }
        }
        for (written, unchanged) in writers.into_iter().zip(unchanged) {
            let overlapping =
                changed.iter().filter(|member| !self.are_disjoint(**member, written, LEVELS_MAX));
            if unchanged + overlapping.take(2).count() > 1 {
                let problem = "may match two members of the reader's oneOf; give them different types, or a \
                               required property with different constants";
                return found.report("oneOf", "ONE_OF_MEMBERS_OVERLAP", problem);
            }
        }
    }

    /// Whether it is evident that no value matches both.
    fn are_disjoint(&mut self, reader: View, writer: View, levels: usize) -> bool {
        let (read, written) = (self.reader.node(reader), self.writer.node(writer));
        let Some(levels) = levels.checked_sub(1) else { return false };
        if !self.budget.charge(1 + read.weight * written.weight / 8) {
            return false;
        }
        if let Some(combinator) = reader.kind.combinator() {
            let members = self.reader.members(reader);
            return holds_for(combinator, members, |member| self.are_disjoint(member, writer, levels));
        }
        if let Some(combinator) = writer.kind.combinator() {
            let members = self.writer.members(writer);
            return holds_for(combinator, members, |member| self.are_disjoint(reader, member, levels));
        }
        if let (Some(read), Some(written)) = (values(self.reader, reader), values(self.writer, writer)) {
            return !read.iter().any(|a| written.iter().any(|b| may_be_equal(a, b)));
        }
        let common = types(self.reader, reader) & types(self.writer, writer);
        if common != bit(Kind::Object) || (reader.kind, writer.kind) != (Kind::Object, Kind::Object) {
            return common == 0;
        }
        read.strings("required").chain(written.strings("required")).any(|name| {
            match (read.map("properties").get(name), written.map("properties").get(name)) {
                (Some(&a), Some(&b)) => self.are_disjoint(self.reader.whole(a), self.writer.whole(b), levels),
                (a, b) => [(a, self.reader, read), (b, self.writer, written)].into_iter().any(
                    |(id, views, node)| {
                        id.is_none() && matches!(self.model_for(name, views, node), Model::Closed)
                    },
                ),
            }
        })
    }
}

/// Whether a combination excludes something: one of its constraints does, or all of its alternatives do.
fn holds_for(combinator: &str, members: Vec<View>, excludes: impl FnMut(View) -> bool) -> bool {
    if combinator == "allOf" { members.into_iter().any(excludes) } else { members.into_iter().all(excludes) }
}

/// The values of an enum or a constant.
fn values<'a>(views: &Views<'a>, view: View) -> Option<&'a [Value]> {
    let assertions = &views.node(view).assertions;
    match view.kind {
        Kind::Enum => assertions.get("enum")?.as_array().map(Vec::as_slice),
        Kind::Const => assertions.get("const").map(std::slice::from_ref),
        _ => None,
    }
}

/// JSON Schema takes 1 and 1.0 for equal, also inside an array or an object.
fn may_be_equal(a: &Value, b: &Value) -> bool {
    match (a, b) {
        (Value::Number(a), Value::Number(b)) => a.as_f64() == b.as_f64(),
        (Value::Array(_), Value::Array(_)) | (Value::Object(_), Value::Object(_)) => true,
        _ => a == b,
    }
}

fn bit(kind: Kind) -> u32 {
    1 << if kind == Kind::Integer { Kind::Number } else { kind } as u32
}

/// A bit for each JSON type of which the view may accept a value.
fn types(views: &Views<'_>, view: View) -> u32 {
    let kind_of = |value: &Value| match value {
        Value::Null => Kind::Null,
        Value::Bool(_) => Kind::Boolean,
        Value::Number(_) => Kind::Number,
        Value::String(_) => Kind::String,
        Value::Array(_) => Kind::Array,
        Value::Object(_) => Kind::Object,
    };
    match values(views, view) {
        Some(values) => values.iter().fold(0, |bits, value| bits | bit(kind_of(value))),
        None if view.kind == Kind::Nothing => 0,
        None if views.names_type(view) => bit(view.kind),
        None => u32::MAX,
    }
}
