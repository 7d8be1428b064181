//! Tests of repairs between logs in memory.

use super::*;
use crate::cleaner::fixture::{ImmediateHost, clean};
use crate::segment_list::tests::{
    LIST, defects, path, restart, restart_expecting, three_segments, try_open, written,
};
use crate::transactions_fixture::Step::{Abort, Commit, Write};
use crate::transactions_fixture::{Step, append, consume, listed};
use crate::{Defect, Expectations, Recovery};
use memory_disk::{MemoryDisk, finish, run};

type MemoryLog = Log<MemoryDisk>;

/// Replicas that return one batch at a time.
struct Peers {
    logs: Vec<MemoryLog>,
    are_in_sync: bool,
    /// Replaces the first log after its first response.
    next: Option<MemoryLog>,
}

fn peers(logs: impl Into<Vec<MemoryLog>>) -> Peers {
    Peers { logs: logs.into(), are_in_sync: true, next: None }
}

impl Replicas for Peers {
    fn count(&self) -> usize {
        self.logs.len()
    }

    fn is_in_sync(&self, _: usize) -> bool {
        self.are_in_sync
    }

    fn fetch(&mut self, replica: usize, from: Offset) -> Pin<Box<dyn Future<Output = Bytes> + Send + '_>> {
        Box::pin(async move {
            let batch = self.logs[replica].slice(from, Offset(i64::MAX), 1, true).read().await;
            self.next.take().into_iter().for_each(|next| self.logs[0] = next);
            batch.unwrap_or_default()
        })
    }
}

pub(crate) fn inspect(log: &mut MemoryLog, base: i64) -> Option<Defect> {
    let repair = log.begin_repair(Offset(base), false).unwrap();
    let verdict = finish(repair.inspect(&mut ImmediateHost(log))).unwrap();
    assert!(log.record_verdict(&verdict));
    log.end_cleaning(None);
    verdict.evidence.map(|it| it.defect)
}

/// Returns `None` if the disk has stopped.
fn copy(log: &mut MemoryLog, base: i64, peers: &mut Peers) -> Option<Copied> {
    let repair = log.begin_repair(Offset(base), false).unwrap();
    let copied = run(repair.copy_segment(peers, &mut ImmediateHost(log)));
    log.end_cleaning(None);
    copied.map(Result::unwrap)
}

fn copy_prefix(log: &mut MemoryLog, peers: &mut Peers) -> Option<Copied> {
    let repair = log.begin_repair(log.sealed.last().unwrap().base, true).unwrap();
    let copied = run(repair.copy_prefix(peers, &mut ImmediateHost(log)));
    log.end_cleaning(None);
    copied.map(Result::unwrap)
}

fn files(log: &MemoryLog) -> Vec<(String, Option<Vec<u8>>)> {
    log.disk.paths().into_iter().map(|it| (it.clone(), log.disk.content(it))).collect()
}

#[test]
fn any_changed_byte_is_found_and_only_its_batch_is_fetched() {
    let mut peers = peers([three_segments()]);
    for has_digest in [true, false] {
        for at in 0..peers.logs[0].sealed[1].size as usize {
            let mut log = three_segments();
            if !has_digest {
                log = restart(log, |disk| disk.delete(LIST));
            }
            log.disk.flip(path(4, "log"), at, 4);
            assert!(inspect(&mut log, 4).is_some(), "byte {at}");
            assert!(matches!(copy(&mut log, 4, &mut peers), Some(Copied::Replaced(1..200))), "byte {at}");
            assert_eq!(log.disk.content(path(4, "log")), peers.logs[0].disk.content(path(4, "log")));
            assert_eq!(defects(&restart(log, |_| {})), []);
        }
    }
}

#[test]
fn each_batch_may_come_from_another_replica() {
    let mut peers = peers([three_segments(), three_segments()]);
    peers.logs[0].disk.flip(path(4, "log"), 100, 1);
    peers.logs[1].disk.flip(path(4, "log"), 300, 1);
    let mut log = restart(three_segments(), |disk| disk.delete(path(4, "log")));
    assert!(matches!(copy(&mut log, 4, &mut peers), Some(Copied::Replaced(_))));
    assert_eq!(files(&log), files(&restart(three_segments(), |_| {})));
}

#[test]
fn a_replica_with_another_leader_epoch_is_refused_and_no_file_changes() {
    for (are_in_sync, result) in [(false, Copied::Unavailable(Offset(4))), (true, Copied::Differs)] {
        let (mut log, mut peers) = (three_segments(), Peers { are_in_sync, ..peers([three_segments()]) });
        peers.logs[0].disk.flip(path(4, "log"), 15, 2);
        log.disk.flip(path(4, "log"), 100, 1);
        let before = files(&log);
        assert_eq!((copy(&mut log, 4, &mut peers), files(&log)), (Some(result), before));
    }
}

#[test]
fn valid_batches_of_another_log_are_replaced() {
    let (mut log, steps): (_, &[_]) = (three_segments(), &[Write(3), Write(4), Commit(3), Abort(4)]);
    log.disk.put(path(4, "log"), &written(&[steps; 2]).disk.content(path(4, "log")).unwrap());
    assert!(matches!(clean(&mut log, 0, 0), Err(CleanerError::Unreadable(_))));
    assert_eq!(inspect(&mut log, 4), Some(Defect::OtherContent));
    copy(&mut log, 4, &mut peers([three_segments()]));
    assert_eq!(files(&log), files(&three_segments()));
}

#[test]
fn a_gap_without_a_list_is_filled_with_its_aborted_transactions() {
    let lost = [LIST.to_owned(), path(4, "log"), path(4, "txnindex")];
    let mut log = restart(three_segments(), |disk| lost.iter().for_each(|it| disk.delete(it)));
    assert_eq!(inspect(&mut log, 0), Some(Defect::Gap));
    copy(&mut log, 0, &mut peers([three_segments()]));
    assert_eq!(consume(&log, 1), consume(&three_segments(), 1));
}

#[test]
fn a_first_segment_is_repaired_from_the_log_start() {
    let mut log = restart(three_segments(), |disk| disk.delete(path(0, "log")));
    log.move_start(Offset(1));
    copy(&mut log, 0, &mut peers([three_segments()]));
    assert_eq!(consume(&log, 1), consume(&three_segments(), 1)[1..]);
}

#[test]
fn a_damaged_index_is_rebuilt_without_another_replica() {
    let damages: [fn(&MemoryDisk, String); 3] =
        [|disk, it| disk.delete(it), |disk, it| disk.make_unreadable(it), |disk, it| disk.flip(it, 7, 2)];
    for (damage, extension) in damages.into_iter().flat_map(|it| [(it, "index"), (it, "timeindex")]) {
        let mut log = three_segments();
        damage(&log.disk, path(4, extension));
        assert_eq!([inspect(&mut log, 4), inspect(&mut log, 4)], [Some(Defect::InvalidIndex), None]);
        assert_eq!(files(&log), files(&three_segments()));
    }
}

/// Two replicas, of which the second has removed superseded records, aborted ones and their markers.
fn compacted_differently() -> [MemoryLog; 2] {
    let mut logs = [three_segments(), three_segments()];
    for now in 1..6 {
        for log in &mut logs {
            append(log, &[Write(2), Commit(2)]);
            finish(log.roll()).unwrap();
            finish(log.sync_now()).unwrap();
        }
        clean(&mut logs[1], now * 10, 0).unwrap();
    }
    assert_eq!(logs.each_ref().map(|log| listed(log, 0, 99).len()), [3, 0]);
    logs
}

#[test]
fn a_compacted_log_gets_a_whole_prefix_or_stays_damaged_wherever_the_power_fails() {
    for is_peer_compacted in [true, false] {
        for operations in 0.. {
            let [plain, compacted] = compacted_differently();
            let (log, peer) = if is_peer_compacted { (plain, compacted) } else { (compacted, plain) };
            let (served, mut peers) = ((consume(&peer, 1 << 20), listed(&peer, 0, 99)), peers([peer]));
            let mut log = restart(log, |disk| disk.delete(path(0, "log")));
            assert_eq!(copy(&mut log, 0, &mut peers), Some(Copied::Differs));
            let disk = log.disk.clone();
            disk.stop_after(Some(operations));
            let is_done = copy_prefix(&mut log, &mut peers).is_some();
            disk.stop_after(None);
            if is_done {
                assert_eq!((consume(&log, 1 << 20), listed(&log, 0, 99)), served);
            }
            drop(log);
            disk.power_loss(operations);
            let (mut log, _) = try_open(&disk, Recovery::default()).unwrap();
            if !is_done && defects(&log) == [(0, Defect::Missing)] {
                copy_prefix(&mut log, &mut peers);
            }
            assert_eq!(
                (consume(&log, 1 << 20), listed(&log, 0, 99)),
                served,
                "after {operations} operations"
            );
            if is_done {
                break;
            }
        }
    }
}

#[test]
fn a_prefix_that_is_compacted_during_its_copy_is_refused() {
    let ([mut log, _], [plain, compacted]) = (compacted_differently(), compacted_differently());
    let (before, mut peers) = (files(&log), Peers { next: Some(compacted), ..peers([plain]) });
    assert_eq!((copy_prefix(&mut log, &mut peers), files(&log)), (Some(Copied::Differs), before));
}

#[test]
fn first_segments_that_are_lost_with_the_list_are_fetched_if_the_checkpoint_is_exact() {
    let [mut log, from_kafka] = [true, false].map(|is_log_start_exact| {
        restart_expecting(
            three_segments(),
            Expectations { is_log_start_exact, ..Expectations::default() },
            |disk| {
                disk.paths()
                    .into_iter()
                    .filter(|it| (path(0, "")..path(8, "")).contains(it) || it == LIST)
                    .for_each(|it| disk.delete(it));
            },
        )
    });
    assert_eq!((from_kafka.start().0, defects(&from_kafka)), (8, vec![]));
    log = restart(log, |_| {});
    assert_eq!((log.start().0, inspect(&mut log, 0)), (0, Some(Defect::Missing)));
    copy(&mut log, 0, &mut peers([three_segments()]));
    assert_eq!(consume(&log, 1), consume(&three_segments(), 1));
}

#[test]
fn a_backup_that_is_copied_over_a_compacted_log_leaves_a_gap_that_is_repaired() {
    let mut earlier = written(&[&[Write(1), Write(2), Commit(1), Abort(2)]]);
    append(&mut earlier, &[Write(1)]);
    finish(earlier.sync_now()).unwrap();
    let compacted = Expectations { is_compacted: true, is_log_start_exact: true, is_tiered: false };
    let mut log = restart_expecting(three_segments(), compacted, |disk| {
        [LIST, &path(4, "log")].into_iter().for_each(|it| disk.put(it, &earlier.disk.content(it).unwrap()));
    });
    let repair = log.begin_repair(Offset(4), true).unwrap();
    let verdict = finish(repair.inspect(&mut ImmediateHost(&mut log))).unwrap();
    assert_eq!(verdict.evidence.map(|it| it.defect), Some(Defect::Gap));
    log.end_cleaning(None);
    copy_prefix(&mut log, &mut peers([three_segments()]));
    assert_eq!((defects(&log), consume(&log, 1)), (vec![], consume(&three_segments(), 1)));
}

#[test]
fn bytes_after_the_last_batch_are_removed_without_another_replica() {
    let content = three_segments().disk.content(path(4, "log")).unwrap();
    let mut log = restart(three_segments(), |disk| disk.put(path(4, "log"), &[&content[..], b"\n"].concat()));
    assert_eq!(copy(&mut log, 4, &mut peers([])), Some(Copied::Replaced(0)));
    assert_eq!((defects(&log), log.disk.content(path(4, "log"))), (vec![], Some(content)));
}

/// Segments of two batches, with transactions that begin up to three segments before their markers.
fn long_transactions(last_marker: Step) -> MemoryLog {
    written(&[
        &[Write(1), Write(2)],
        &[Commit(2), Write(2)],
        &[Write(1), Abort(2)],
        &[Write(2), last_marker],
        &[Write(2), Commit(2)],
    ])
}

fn delete_with_side_files(disk: &MemoryDisk, base: i64) {
    disk.paths().into_iter().filter(|it| it.starts_with(&path(base, ""))).for_each(|it| disk.delete(it));
}

#[test]
fn any_segments_that_are_lost_with_their_side_files_are_fetched_with_their_aborted_transactions() {
    for (set, marker) in (1..32).flat_map(|set| [(set, Abort(1)), (set, Commit(1))]) {
        let lost = Vec::from_iter((0..5).filter(|it| set >> it & 1 == 1).map(|it| 2 * it));
        let (mut log, mut peers) = (long_transactions(marker), peers([long_transactions(marker)]));
        log = restart(log, |disk| lost.iter().for_each(|base| delete_with_side_files(disk, *base)));
        for &base in &lost {
            log = restart(log, |_| {});
            for from in (0..10).filter(|from| log.unknown_aborts_from(Offset(*from)).is_none()) {
                assert_eq!(listed(&log, from, 10), listed(&peers.logs[0], from, 10), "{lost:?}");
            }
            assert_eq!(inspect(&mut log, base), Some(Defect::Missing));
            assert!(matches!(copy(&mut log, base, &mut peers), Some(Copied::Replaced(_))), "{lost:?}");
        }
        assert_eq!((defects(&log), log.unknown_aborts_from(Offset(0))), (vec![], None));
        assert_eq!(listed(&log, 0, 10), listed(&peers.logs[0], 0, 10), "{lost:?}");
    }
}

#[test]
fn aborted_transactions_are_not_rebuilt_past_a_damaged_earlier_segment() {
    let damages: [fn(&MemoryDisk); 3] = [
        |disk| delete_with_side_files(disk, 4),
        |disk| disk.flip(path(4, "log"), 16, 4),
        |disk| disk.flip(path(4, "log"), 50, 4),
    ];
    for damage in damages {
        let mut log = restart(long_transactions(Abort(1)), |disk| {
            delete_with_side_files(disk, 6);
            damage(disk);
        });
        let (repair, mut peers) =
            (log.begin_repair(Offset(6), false).unwrap(), peers([long_transactions(Abort(1))]));
        let error = finish(repair.copy_segment(&mut peers, &mut ImmediateHost(&mut log))).unwrap_err();
        assert!(error.to_string().contains(&path(4, "log")), "{error}");
    }
}

#[test]
fn a_segment_that_is_restored_without_its_transaction_index_gets_one() {
    for is_running in [true, false] {
        let intact = long_transactions(Abort(1));
        let mut log = restart(long_transactions(Abort(1)), |disk| delete_with_side_files(disk, 6));
        log.disk.put(path(6, "log"), &intact.disk.content(path(6, "log")).unwrap());
        if is_running {
            assert_eq!(inspect(&mut log, 6), Some(Defect::OtherContent));
            assert_eq!(copy(&mut log, 6, &mut peers([])), Some(Copied::Replaced(0)));
        } else {
            log = restart(log, |_| {});
        }
        assert_eq!((log.unknown_aborts_from(Offset(0)), consume(&log, 1)), (None, consume(&intact, 1)));
    }
}

#[test]
fn an_unlisted_segment_that_is_restored_without_its_transaction_index_gets_one() {
    let (intact, earlier) = (three_segments(), written(&[&[Write(1), Write(2), Commit(1), Abort(2)]]));
    let restore =
        |disk: &MemoryDisk, from: &MemoryLog, file: &str| disk.put(file, &from.disk.content(file).unwrap());
    let log = restart(three_segments(), |disk| {
        restore(disk, &earlier, LIST);
        delete_with_side_files(disk, 4);
    });
    assert_eq!(log.unknown_aborts_from(Offset(0)), Some(Offset(4)));
    let log = restart(log, |disk| {
        ["log", "index", "timeindex"].iter().for_each(|it| restore(disk, &intact, &path(4, it)))
    });
    assert_eq!(consume(&log, 1), consume(&intact, 1));
}
