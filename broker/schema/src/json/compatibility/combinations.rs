//! Compares `allOf`, `anyOf` and `oneOf`.

use super::view::{View, Views};
use super::{Checker, Findings};
use crate::budget::Budget;
use crate::limits::MAX_COMPATIBILITY_DEPTH;

impl Checker<'_> {
    /// If one side is a combination: whether one of the reader's alternatives accepts the writer's values, or
    /// the reader accepts the values of one of the writer's constraints.
    pub(super) fn accepts_through_member(&mut self, reader: View, writer: View) -> bool {
        if let Some(combinator) = reader.kind.combinator() {
            let members = self.reader.members(reader);
            self.budget.charge(members.len() / 8)
                && (members.len() == 1 || combinator != "allOf")
                && members.into_iter().any(|member| self.accepts(member, writer))
        } else if let Some(combinator) = writer.kind.combinator() {
            let members = self.writer.members(writer);
            self.budget.charge(members.len() / 8)
                && (members.len() == 1 || combinator == "allOf")
                && members.into_iter().any(|member| self.accepts(reader, member))
        } else {
            false
        }
    }

    pub(super) fn compare_combinations(&mut self, reader: View, writer: View, found: &mut Findings) {
        let [read, written] = [reader, writer].map(|view| view.kind.combinator().unwrap_or_default());
        let (readers, writers) = (self.reader.members(reader), self.writer.members(writer));
        let is_wider = read == written
            || read == "anyOf"
            || (writers.len() == 1 && (readers.len() == 1 || read == "oneOf"))
            || (readers.len() == 1 && written == "allOf");
        if !is_wider {
            let problem = format!("uses {read} for the reader and {written} for the writer");
            return found.report("", "COMBINED_TYPE_CHANGED", &problem);
        }
        let readers = distinct(self.reader, readers, &mut self.budget);
        let writers = distinct(self.writer, writers, &mut self.budget);
        if readers.len() > writers.len() && read == "allOf" {
            found.report(
                "",
                "PRODUCT_TYPE_EXTENDED",
                "has more constraints for the reader than for the writer",
            );
        } else if readers.len() < writers.len() && written != "allOf" {
            found.report(
                "",
                "SUM_TYPE_NARROWED",
                "has fewer alternatives for the reader than for the writer",
            );
        }
        let mut matching =
            Matching { readers: &readers, writers: &writers, partners: vec![None; readers.len()] };
        let unmatched: Vec<_> = (0..writers.len())
            .filter(|&index| !self.assign(&mut matching, index, &mut vec![false; readers.len()]))
            .collect();
        if writers.len() - unmatched.len() >= readers.len().min(writers.len()) {
            return;
        }
        let problem =
            format!("has a member of the writer's {written} that no member of the reader's accepts");
        found.report("", "COMBINED_TYPE_SUBSCHEMAS_CHANGED", &problem);
        // The differences from a free member of the same kind say what to change.
        let free = |&index: &usize| {
            matching.partners[index].is_none() && readers[index].kind == writers[unmatched[0]].kind
        };
        if let Some(index) = (0..readers.len()).find(free) {
            let inner = self.compare(readers[index], writers[unmatched[0]]);
            found.nest(&format!("{written}/{}", unmatched[0]), None, inner);
        }
    }

    /// Gives the writer's member a partner that accepts it, moving other members to other partners if
    /// necessary (Kuhn's algorithm). Members mostly keep their order, so the search starts at the same index.
    fn assign(&mut self, matching: &mut Matching<'_>, writer: usize, visited: &mut [bool]) -> bool {
        if self.depth > MAX_COMPATIBILITY_DEPTH {
            self.budget.exhaust();
        }
        self.depth += 1;
        let count = matching.readers.len();
        let candidates =
            [true, false].into_iter().flat_map(|free| (0..count).map(move |i| (free, (writer + i) % count)));
        let mut is_assigned = false;
        for (wants_free, reader) in candidates {
            if !self.budget.charge(1) {
                break;
            }
            let partner = matching.partners[reader];
            if visited[reader]
                || partner.is_none() != wants_free
                || !self.accepts(matching.readers[reader], matching.writers[writer])
            {
                continue;
            }
            visited[reader] = true;
            if partner.is_none_or(|partner| self.assign(matching, partner, visited)) {
                matching.partners[reader] = Some(writer);
                is_assigned = true;
                break;
            }
        }
        self.depth -= 1;
        is_assigned
    }
}

struct Matching<'a> {
    readers: &'a [View],
    writers: &'a [View],
    /// The writer's member that each of the reader's is matched with.
    partners: Vec<Option<usize>>,
}

fn distinct(views: &Views<'_>, members: Vec<View>, budget: &mut Budget) -> Vec<View> {
    let mut kept: Vec<View> = Vec::new();
    for member in members {
        if budget.charge(1 + kept.len() * views.node(member).weight / 8)
            && !kept.iter().any(|&other| views.are_duplicates(member, other))
        {
            kept.push(member);
        }
    }
    kept
}
