//! Tests the scrub on three brokers. No client reads the corrupt records.

use crate::retention::{Fixture, SMALL, run_with};
use ::runtime::{Disk, File, OpenMode, Runtime};
use bytes::Bytes;
use std::path::PathBuf;

/// One pass over 60 batches takes half a minute.
const SLOW: &[(&str, &str)] =
    &[("tidemark.scrub.bytes.per.second", "2048"), ("tidemark.scrub.interval.ms", "1000")];
const FAST: &[(&str, &str)] =
    &[("tidemark.scrub.bytes.per.second", "40960"), ("tidemark.scrub.interval.ms", "1000")];

const CLEANED: &[(&str, &str)] = &[
    SMALL,
    ("cleanup.policy", "compact,delete"),
    ("min.cleanable.dirty.ratio", "0.01"),
    ("retention.bytes", "20000"),
];

impl Fixture {
    fn files_with_suffix(&self, node: usize, suffix: &str) -> Vec<PathBuf> {
        let live = self.nodes[node].disk().live();
        let files = live.files().filter(|(path, _)| !path.starts_with("__cluster_metadata-0"));
        files
            .map(|(path, _)| path.to_owned())
            .filter(|path| path.to_string_lossy().ends_with(suffix))
            .collect()
    }
}

#[test]
fn scrub_continues_across_restarts_and_starts_the_repair() {
    run_with(80, SLOW, &[SMALL], |fixture| async move {
        fixture.in_sync(3).await;
        fixture.produce(60, 1).await;
        let node = if fixture.leader().await.0 == 2 { 1 } else { 2 };
        fixture.nodes[node].power_loss();
        let run_briefly = async || {
            fixture.boot_for(node, Some(12));
            fixture.nodes[node].ended().await;
        };
        run_briefly().await;
        let segments = fixture.files_with_suffix(node, ".log");
        let path = segments[segments.len() - 3].clone();
        let content = || fixture.nodes[node].disk().live().read(&segments[segments.len() - 3]);
        let intact = content();
        fixture.nodes[node].boot(move |runtime| async move {
            let file = runtime.disk().open(&path, OpenMode::Write).await.unwrap();
            file.write_at(500, vec![Bytes::from_static(b"changed")]).await.unwrap();
            file.sync().await.unwrap();
        });
        fixture.nodes[node].ended().await;
        let mut runs = 0;
        while content() != intact {
            assert!(runs < 12, "the scrub has not reached the corrupt segment");
            run_briefly().await;
            runs += 1;
        }
        assert!(runs > 1, "the scrub has exceeded its rate");
        fixture.boot(node);
        fixture.in_sync(3).await;
    });
}

#[test]
fn scrub_reports_nothing_beside_retention_compaction_and_power_losses() {
    run_with(81, FAST, CLEANED, |fixture| async move {
        for round in 0..6 {
            fixture.in_sync(3).await;
            fixture.put_each(30, 2).await;
            let node = 1 + round % 2;
            fixture.nodes[node].power_loss();
            fixture.boot(node);
            fixture.seconds(15).await;
        }
        fixture.in_sync(3).await;
        for node in 0..3 {
            assert_eq!(fixture.files_with_suffix(node, ".tidemark-scrub").len(), 1, "node {node}");
            assert_eq!(fixture.files_with_suffix(node, ".corrupt"), [] as [PathBuf; 0], "node {node}");
        }
    });
}
