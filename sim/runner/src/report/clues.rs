//! Finds the partitions, groups, machines, offsets and records that a violation's text names.
//!
//! Checkers describe a violation only as text, and so does a panic. Names count only if the run has them.

use super::Recording;
use super::recording::Found;
use sim_checkers::history::Value;
use sim_harness::timeline::line::{HARNESS, Kind};
use std::collections::BTreeSet;

/// The partition of the metadata quorum.
pub(super) const METADATA: &str = "__cluster_metadata-0";

const OFFSETS_PREFIX: &str = "__consumer_offsets-";

/// The checkers of the metadata quorum, whose texts do not name its partition.
const QUORUM_CHECKERS: &[&str] = &[
    "committed",
    "image",
    "topic_ids",
    "broker_fencing",
    "quorum_epochs",
    "stable_leadership",
    "stale_epochs",
];

/// Number of a broker's last events whose partitions count as the subjects of its panic.
const PANIC_EVENTS: usize = 3;

/// Words that precede a broker's ID.
const BROKER_WORDS: &[&str] = &["broker", "member", "leader", "voter", "node"];
/// Words that precede an offset.
const OFFSET_WORDS: &[&str] = &[
    "offset",
    "offsets",
    "to",
    "from",
    "at",
    "watermark",
    "then",
    "base",
    "end",
    "recovered",
    "holds",
    "below",
    "is",
];
/// Words that follow a number that is not an offset.
const UNITS: &[&str] = &["s", "ms", "ns", "bytes"];

/// What a violation is about.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Clues {
    /// Partitions, topics and groups.
    pub(super) subjects: BTreeSet<String>,
    /// The partitions of the offsets topic that hold the groups among the subjects.
    pub(super) offsets_partitions: BTreeSet<String>,
    /// Brokers and clients.
    pub(super) actors: BTreeSet<String>,
    pub(super) offsets: BTreeSet<i64>,
    pub(super) values: BTreeSet<Value>,
}

impl Clues {
    pub(super) fn of(run: &Recording, found: &Found) -> Clues {
        let before = || run.events[..found.index].iter().map(|recorded| &recorded.event);
        let not_faults = before().filter(|event| !matches!(event.kind, Kind::Fault | Kind::Healed));
        let subjects: BTreeSet<&str> =
            not_faults.flat_map(|event| &event.subjects).map(String::as_str).collect();
        let actors: BTreeSet<&str> = before().map(|event| event.actor.as_str()).collect();
        let mut clues = Clues::in_text(&found.violation.what, &subjects, &actors);
        let indexes =
            subjects.iter().filter_map(|name| name.strip_prefix(OFFSETS_PREFIX)?.parse::<u32>().ok());
        if let Some(last) = indexes.max() {
            for name in &clues.subjects {
                let field = format!(" request: group_id={name} ");
                if before().any(|event| event.text.contains(&field)) {
                    let index = offsets_partition(name, last.saturating_add(1));
                    clues.offsets_partitions.insert(format!("{OFFSETS_PREFIX}{index}"));
                }
            }
        }
        if QUORUM_CHECKERS.contains(&found.violation.checker.as_str()) {
            clues.subjects.insert(METADATA.to_string());
        }
        if found.violation.checker == "panic" {
            // The text has line numbers and no names. The last broker to act is the most likely to have
            // panicked, over a partition of its last events.
            let last = before().rev().find(|event| Recording::is_broker(&event.actor));
            clues.actors.extend(last.map(|event| event.actor.clone()));
            let own = before().rev().filter(|event| clues.actors.contains(&event.actor));
            let latest = own.filter(|event| !event.kind.is_message()).take(PANIC_EVENTS);
            clues.subjects.extend(latest.flat_map(|event| event.subjects.clone()));
            if ["broker/raft/", "broker/controller/", "/kraft/"]
                .iter()
                .any(|path| found.violation.what.contains(path))
            {
                clues.subjects.insert(METADATA.to_string());
            }
        }
        clues
    }

    pub(super) fn in_text(text: &str, subjects: &BTreeSet<&str>, actors: &BTreeSet<&str>) -> Clues {
        let mut clues = Clues::default();
        let words = text.split(|c: char| c.is_whitespace() || ",;:(){}[]\"".contains(c));
        // `Debug` output wraps a number in its type, as in `end: Offset(7)`.
        let words: Vec<&str> =
            words.filter(|word| !word.is_empty()).map(|word| word.trim_end_matches('.')).collect();
        for (at, word) in words.iter().enumerate() {
            let previous = at.checked_sub(1).map_or(String::new(), |at| words[at].to_lowercase());
            let has_unit = words.get(at + 1).is_some_and(|next| UNITS.contains(next));
            if subjects.contains(word) {
                clues.subjects.insert(word.to_string());
                // A topic stands for its partitions.
                let is_partition =
                    |name: &&&str| name.rsplit_once('-').is_some_and(|(topic, _)| topic == *word);
                clues.subjects.extend(subjects.iter().filter(is_partition).map(|name| name.to_string()));
            } else if actors.contains(word) && *word != HARNESS {
                clues.actors.insert(word.to_string());
            } else if let Ok(value) = word.parse::<Value>() {
                clues.values.insert(value);
            } else if BROKER_WORDS.contains(&previous.as_str())
                && actors.contains(format!("b{word}").as_str())
            {
                clues.actors.insert(format!("b{word}"));
            } else if OFFSET_WORDS.contains(&previous.as_str()) && !has_unit {
                clues.offsets.extend(word.split("..").filter_map(|number| number.parse::<i64>().ok()));
            }
        }
        clues
    }
}

/// The partition of the offsets topic that holds a group: Java's `hashCode` of its ID, as in Kafka.
fn offsets_partition(group: &str, partitions: u32) -> u32 {
    let hash = group.encode_utf16().fold(0i32, |hash, unit| hash.wrapping_mul(31).wrapping_add(unit.into()));
    hash.checked_abs().unwrap_or(0) as u32 % partitions
}
