//! Tests the replay of `__remote_log_metadata`.

use super::*;
use crate::fixture::*;
use SegmentState::*;
use model::LeaderEpoch;
use records::remote_log::{RemotePartitionDeleteMetadataRecord, SegmentLeaderEpochEntry};

fn states(logs: &RemoteLogs) -> Vec<SegmentState> {
    logs.of(partition().key).iter().map(|segment| segment.state).collect()
}

#[test]
fn repeated_records_are_harmless_and_no_state_goes_back() {
    let (mut logs, one) = (RemoteLogs::default(), segment(1, 0..10, &[(0, 0)]));
    for state in [CopyStarted, CopyFinished, DeleteStarted] {
        assert_eq!([change(&mut logs, &one, state), change(&mut logs, &one, state)], [Ok(()); 2]);
        assert_eq!(states(&logs), [state]);
        let totals = if state == CopyFinished { (1, u64::from(one.bytes)) } else { (0, 0) };
        assert_eq!(logs.of(partition().key).finished_totals(), totals);
    }
    for late in [CopyStarted, CopyFinished] {
        assert_eq!(
            change(&mut logs, &one, late),
            Err(InvalidRecord::Transition(one.id, DeleteStarted, late))
        );
    }
    change(&mut logs, &one, DeleteFinished).unwrap();
    assert_eq!(change(&mut logs, &one, CopyFinished), Err(InvalidRecord::UnknownSegment(one.id)));
    assert_eq!(states(&logs), []);
}

#[test]
fn epochs_are_sorted_and_those_without_offsets_are_dropped() {
    let mut logs = RemoteLogs::default();
    let unordered = segment(1, 10..20, &[(16, 15), (3, 10), (5, 15), (17, 20)]);
    change(&mut logs, &unordered, CopyStarted).unwrap();
    assert_eq!(*logs.of(partition().key).iter().next().unwrap().epochs, epochs(&[(3, 10), (16, 15)]));
}

#[test]
fn impossible_records_change_nothing() {
    let RemoteLogRecord::Segment(valid) = segment(1, 10..20, &[(0, 10)]).started(&partition(), BY) else {
        panic!()
    };
    let mut records = [(); 7].map(|()| valid.clone());
    records[0].start_offset = -1;
    records[1].end_offset = 9;
    records[2].end_offset = i64::MAX;
    records[3].segment_size_in_bytes = -1;
    records[4].segment_leader_epochs.clear();
    records[5].segment_leader_epochs.push(SegmentLeaderEpochEntry { leader_epoch: 1, offset: 9 });
    records[6].remote_log_segment_state = 1;
    let mut logs = RemoteLogs::default();
    for record in records {
        assert_eq!(replay(&mut logs, RemoteLogRecord::Segment(record)), Err(InvalidRecord::Malformed));
    }
    assert!(logs.0.is_empty());
}

#[test]
fn follower_gets_the_segment_with_its_leaders_epoch() {
    let all =
        [segment(1, 0..10, &[(0, 0)]), segment(2, 0..10, &[(0, 0), (2, 5)]), segment(3, 5..20, &[(2, 5)])];
    let logs = finished(&all);
    let find = |epoch, end| {
        logs.of(partition().key).ending_at(EpochEnd { epoch: LeaderEpoch(epoch), end: Offset(end) })
    };
    assert_eq!([find(0, 10), find(2, 10), find(2, 20)].map(|it| it.unwrap().id), all.map(|it| it.id));
    assert_eq!([find(1, 10), find(2, 15), find(0, 0)], [None; 3]);
}

#[test]
fn partition_is_forgotten_when_its_deletion_is_finished() {
    let one = segment(1, 0..10, &[(0, 0)]);
    let (topic_id_partition, mut logs) =
        (one.started(&partition(), BY).partition().clone(), finished(&[one]));
    for (remote_partition_delete_state, left) in [(0, 1), (1, 1), (2, 0)] {
        let topic_id_partition = topic_id_partition.clone();
        let record = RemotePartitionDeleteMetadataRecord {
            topic_id_partition,
            remote_partition_delete_state,
            ..Default::default()
        };
        replay(&mut logs, RemoteLogRecord::PartitionDelete(record)).unwrap();
        assert_eq!(logs.0.len(), left);
    }
}

/// A search that went back by the length of the longest segment would need minutes here.
#[test]
fn long_segment_slows_no_search_among_short_ones() {
    const LONG: i64 = 1_000_000;
    const COUNT: i64 = 100_000;
    let short = (LONG..LONG + COUNT).map(|start| segment(start as u64, start..start + 1, &[(0, start)]));
    let logs = finished(&Vec::from_iter([segment(0, 0..LONG, &[(0, 0)])].into_iter().chain(short)));
    let epochs = epochs(&[(0, 0)]);
    let pieces = tiers(&logs, [0, LONG + COUNT, LONG + COUNT], &epochs).pieces(Offset(0));
    assert_eq!(pieces.flatten().count() as i64, 1 + COUNT);
}

#[test]
fn late_long_segment_is_found_behind_the_short_ones_that_it_covers() {
    let short = (1..9).map(|at| segment(at as u64, 10 * at..10 * at + 5, &[(0, 10 * at)]));
    let logs = finished(&Vec::from_iter(short.chain([segment(9, 0..70, &[(0, 0)])])));
    let starts =
        |offset| Vec::from_iter(logs.of(partition().key).finished_with(Offset(offset)).map(|it| it.start.0));
    assert_eq!([starts(62), starts(69), starts(70), starts(75)], [vec![60, 0], vec![0], vec![70], vec![]]);
}

#[test]
fn deletion_of_a_copy_that_others_replace_moves_no_log_start() {
    let [lost, first, second] = [(1, 10..20), (2, 10..15), (3, 15..25)]
        .map(|(id, offsets)| segment(id, offsets.clone(), &[(0, offsets.start)]));
    let (mut logs, epochs) = (finished(&[lost.clone(), first.clone(), second]), epochs(&[(0, 0)]));
    let replacements = |lost_ids: &[Uuid]| {
        tiers(&logs, [0, 10, 30], &epochs).replacements(&lost, lost_ids).map(|all| all.len())
    };
    assert_eq!([replacements(&[lost.id]), replacements(&[lost.id, first.id])], [Ok(2), Err(Offset(10))]);
    for (deleted, log_start) in [(lost, 0), (first, 15)] {
        change(&mut logs, &deleted, DeleteStarted).unwrap();
        assert_eq!(tiers(&logs, [0, 25, 30], &epochs).log_start(), Offset(log_start));
    }
}
