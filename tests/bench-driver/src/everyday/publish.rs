//! Writes the everyday rows to the page of results, and derives the README's table from that page.

use super::record::Record;
use super::rows::{ROWS, Row};
use super::table;
use crate::report::{self, Line};
use crate::workloads::System;
use crate::{Outcome, page};
use std::collections::BTreeSet;
use std::path::Path;

/// A generated part of the page.
struct Section {
    name: &'static str,
    disk: &'static str,
    has: fn(&Row) -> bool,
}

const SECTIONS: [Section; 5] = [
    Section { name: "volume", disk: "volume", has: is_in_volume },
    Section { name: "volume-more", disk: "volume", has: |row| row.nodes == 1 && !is_in_volume(row) },
    Section { name: "three-volumes", disk: "volume", has: |row| row.nodes == 3 },
    Section {
        name: "fast-volume",
        disk: "fast-volume",
        has: |row| ["sustained-3", "sustained-100"].contains(&row.name),
    },
    Section { name: "local", disk: "local", has: |row| is_headline(row) || row.name.starts_with("raw-") },
];

fn is_headline(row: &Row) -> bool {
    HEADLINES.iter().any(|it| it.0 == row.name)
}

fn is_in_volume(row: &Row) -> bool {
    is_headline(row) || ["sustained-3-256k", "ack-5k-3", "beside-creation"].contains(&row.name)
}

/// The README's comparisons, with their headings.
const PAIRS: [(&str, System, System); 3] = [
    ("both with fsync", System::Tidemark, System::KafkaFsync),
    ("both without", System::NoFsync, System::Kafka),
    ("defaults", System::Tidemark, System::Kafka),
];

/// The sections that the README's table quotes.
const QUOTED: [&str; 2] = ["volume", "local"];

/// The README's lines: a row, its description and one of its figures.
const HEADLINES: [(&str, &str, &str); 6] = [
    ("sustained-3", "Java producer, 3 partitions", "MB/s"),
    ("sustained-100", "Java producer, 100 partitions", "MB/s"),
    ("serial-sends", "records, one at a time", "per second"),
    ("serial-transactions", "transactions, one at a time", "per second"),
    ("ack-1k-3", "1,000 records/s", "p50, ms"),
    ("beside-catch-up", "1,000 records/s beside a cold read", "p99, ms"),
];

/// Replaces each section of `disk` whose rows are all in `records`, and the README's table.
pub(super) fn sections(root: &Path, disk: &str, setup: &str, mut records: Vec<Record>) -> Outcome {
    records.retain(|record| record.failed.is_empty());
    for Section { name, has, .. } in SECTIONS.into_iter().filter(|section| section.disk == disk) {
        let measured = Vec::from_iter(records.extract_if(.., |record| has(&record.row)));
        if measured.len() == ROWS.iter().filter(|row| has(row)).count() {
            page::record_section(root, name, &format!("{setup}\n\n{}", table::markdown(&measured)))?;
            page::record_summary(root, &summary(&page::read(root, page::RESULTS)?)?)?;
            println!("Updated the section {name} of {}, and the README.", page::RESULTS);
        }
    }
    Ok(())
}

fn summary(results: &str) -> Result<String, String> {
    let head = ["disk", "load", "figure"].into_iter().chain(PAIRS.map(|it| it.0));
    let mut lines = vec![Line::from_iter(head.map(str::to_string))];
    for disk in QUOTED {
        let table = page::split(results, disk)?.1;
        for (at, (row, title, figure)) in HEADLINES.into_iter().enumerate() {
            let of = |system| median(table, row, figure, system).unwrap_or("–");
            let names = [if at == 0 { disk } else { "" }, title, figure].map(str::to_string);
            let pairs = PAIRS.map(|(_, ours, theirs)| format!("{} / {}", of(ours), of(theirs)));
            lines.push(names.into_iter().chain(pairs).collect());
        }
    }
    let mut commits = BTreeSet::new();
    for disk in QUOTED {
        commits.extend(named_commits(page::split(results, disk)?.1));
    }
    let commits = Vec::from_iter(commits).join(" and ");
    Ok(format!("{}\nMeasured at commit {commits}.\n", report::markdown(&lines)))
}

/// The commits in a section's setup line and notes, without that of a baseline.
fn named_commits(section: &str) -> impl Iterator<Item = &str> {
    let rests = ["; commit ", "from commit "].into_iter().flat_map(|start| section.split(start).skip(1));
    rests.filter_map(|rest| rest.split([';', '.', '\n']).next())
}

/// Finds a figure in a table that names each row only on its first line.
fn median<'a>(table: &'a str, row: &str, figure: &str, system: System) -> Option<&'a str> {
    let lines = table.lines().filter_map(|line| line.strip_prefix("| "));
    let mut lines = lines.map(|line| Vec::from_iter(line.split('|').map(str::trim)));
    let column = lines.next()?.iter().position(|head| *head == system.label())?;
    let mut own = lines.skip_while(|cells| cells[0] != row).take_while(|cells| [row, ""].contains(&cells[0]));
    own.find(|cells| cells[1] == figure)?[column].split(' ').next()
}

#[cfg(test)]
#[path = "publish_test.rs"]
mod tests;
