//! Tests of what a verification reports.

use super::super::fixture::*;
use super::Severity;
use crate::transactions_fixture::Step::{Abort, Write};
use model::Offset;

#[test]
fn an_intact_log_has_no_findings() {
    for stop in [Stop::Clean, Stop::Kill, Stop::PowerLoss] {
        let check = check(&numbered(stop), &name());
        assert_eq!((check.findings, check.segments, check.records, check.end), (vec![], 3, 30, Offset(30)));
    }
}

#[test]
fn corruption_is_reported_with_its_file_bytes_and_offsets() {
    let disk = numbered(Stop::Clean);
    change(&disk, &segment(10), |content| content[2 * BATCH_LEN + 100] ^= 1);
    let before = disk.paths();
    let [finding] = &check(&disk, &name()).findings[..] else { panic!("not one finding") };
    assert_eq!((finding.severity, finding.path.to_str().unwrap()), (Severity::Corrupt, &*segment(10)));
    assert_eq!(finding.bytes, Some(340..510));
    assert_eq!((finding.lost_from, finding.lost_to), (Some(Offset(12)), Some(Offset(13))));
    assert_eq!(disk.paths(), before);
}

#[test]
fn a_torn_write_is_what_recovery_would_truncate() {
    use Severity::{Corrupt, Repairable};
    for (stop, incomplete, changed) in [
        (Stop::Clean, Corrupt, Corrupt),
        (Stop::Kill, Repairable, Corrupt),
        (Stop::PowerLoss, Repairable, Repairable),
    ] {
        let disk = numbered(stop);
        change(&disk, &segment(20), |content| content.truncate(content.len() - 9));
        assert_eq!(worst(&check(&disk, &name())), Some(incomplete), "{stop:?}");
        change(&disk, &segment(20), |content| content[100] ^= 1);
        assert_eq!(worst(&check(&disk, &name())), Some(changed), "{stop:?}");
    }
}

#[test]
fn a_changed_byte_in_an_index_or_a_snapshot_is_found_and_repaired() {
    for (file, byte) in [
        ("0.index", 7),
        ("0.timeindex", 7),
        ("0.timeindex", 11),
        ("0.txnindex", 9),
        ("0.txnindex", 59),
        ("7.snapshot", 20),
    ] {
        let disk = with_transactions(
            Stop::Clean,
            &[Write(1), Write(1), Write(1), Write(1), Write(2), Abort(1), Abort(2)],
        );
        // One append gets no offset index entry.
        let disk = if file.ends_with("txnindex") || file.ends_with("snapshot") {
            disk
        } else {
            numbered(Stop::Clean)
        };
        let path = format!("t-0/{}{file}", "0".repeat(19));
        change(&disk, &path, |content| content[byte] ^= 1);
        let found = memory_disk::finish(salvage(&disk, &name())).unwrap();
        assert_eq!((found.findings[0].path.to_str().unwrap(), found.is_corrupt()), (&*path, true));
        assert_eq!(worst(&check(&disk, &name())), Some(Severity::Note), "{file}");
    }
}

#[test]
fn lost_first_segment_without_a_list_is_corruption_if_the_checkpoint_has_the_log_start() {
    for (checkpoint, is_corrupt) in [("0\n1\nt 0 0\n", true), ("0\n0\n", false)] {
        let disk = numbered(Stop::Clean);
        disk.put("log-start-offset-checkpoint", checkpoint.as_bytes());
        ["log", "index", "timeindex"].iter().for_each(|it| disk.delete(segment(0).replace("log", it)));
        assert_eq!(check(&disk, &name()).is_corrupt(), is_corrupt);
    }
}

#[test]
fn only_the_metadata_log_may_have_a_preallocated_index_after_a_clean_shutdown() {
    for (topic, is_corrupt) in [(super::METADATA_TOPIC, false), ("t", true)] {
        let name = crate::PartitionName::new(topic, model::PartitionIndex(0));
        let disk = written(&name, Stop::Clean, append_numbered);
        change(&disk, &format!("{name}/{:020}.index", 20), |index| index.resize(4096, 0));
        assert_eq!(check(&disk, &name).is_corrupt(), is_corrupt, "{topic}");
        change(&disk, &format!("{name}/{:020}.index", 20), |index| index[7] ^= 1);
        assert!(check(&disk, &name).is_corrupt(), "{topic}");
    }
}
