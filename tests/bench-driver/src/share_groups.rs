//! Measures share groups on three nodes: ten members accept the records of one partition, and a share
//! coordinator is killed.
//!
//! `tests/bench/java/ShareGroups.java` describes the load. The records have 100 bytes, and exist before the
//! first run. The members have default settings, so each poll accepts the records of the previous one. A run
//! starts when each member has accepted some records, and ends with the last record or after 20 s.

use super::groups::{Benchmark, Case, NODES, Runs};
use super::options::Options;
use super::report::Line;
use super::targets::{self, Limit};
use super::{Outcome, Programs};

const MEMBERS: u64 = 10;
const RECORDS: u64 = 3_000_000;
/// The default number of runs of each case.
const RUNS: usize = 3;

/// Measures the group if it is selected, and writes its results.
pub(super) fn measure(options: &Options, programs: &Programs) -> Outcome {
    if !options.selects_share_groups() {
        return Ok(());
    }
    let records = format!("--records {}", RECORDS / options.divisor());
    let benchmark = Benchmark {
        title: "share groups",
        name: "share-groups",
        source: "ShareGroups.java",
        settings: vec![
            format!("share.coordinator.state.topic.replication.factor={NODES}"),
            "share.coordinator.state.topic.min.isr=2".to_string(),
        ],
        load: Case {
            name: "queue",
            arguments: format!("{records} --members {MEMBERS}"),
            runs: RUNS,
            field: "accepted_per_second",
            label: "acknowledged records/s",
        },
        kill: Case {
            name: "coordinator killed",
            arguments: records,
            runs: RUNS,
            field: "resumed_ms",
            label: "until an acknowledgement succeeds, ms",
        },
        verdicts,
    };
    benchmark.measure(options, programs)
}

fn verdicts(ours: &Runs, theirs: &Runs) -> Vec<Line> {
    let ratio = ours.ratio(theirs, "accepted_per_second");
    vec![
        targets::line("queue", "acknowledged records/s over Kafka's", Limit::AtLeast(1.5), ratio),
        targets::line(
            "coordinator killed",
            "seconds until an acknowledgement succeeds",
            Limit::AtMost(1.0),
            ours.resumed_seconds(),
        ),
    ]
}
