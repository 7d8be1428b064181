//! Tests the priority of an append's fsync. `sim/cores` checks the scheduler's invariants.

use super::*;
use model::config::BrokerSettings;
use model::{PartitionIndex, TopicId};

impl Logs for Vec<Priority> {
    fn begin_journal(&mut self, _: PartitionKey) -> Option<usize> {
        None
    }

    fn begin_sync(&mut self, _: PartitionKey, priority: Priority) -> bool {
        self.push(priority);
        true
    }

    fn begin_write(&mut self, _: PartitionKey, _: bool) -> bool {
        false
    }

    fn check_free_space(&mut self) {}
}

fn with_log() -> (Scheduler, PartitionKey, Instant) {
    let (broker, _) = BrokerSettings::from_pairs([("tidemark.write.buffer.min.rate", "0")]).unwrap();
    let settings = Settings {
        shards: 1,
        journal_file_bytes: 1 << 20,
        write_buffer: broker.write_buffer(),
        recovery_point_bytes: 1 << 30,
    };
    let (key, now) = (PartitionKey { topic: TopicId::default(), index: PartitionIndex(0) }, Instant(0));
    let mut scheduler = Scheduler::new(settings, now);
    scheduler.add(key);
    (scheduler, key, now)
}

#[test]
fn sealed_segment_of_a_busy_page_cache_topic_delays_no_other_fsync() {
    let ((mut scheduler, key, now), mut begun) = (with_log(), Vec::new());
    scheduler.sync_sealed(key, now);
    scheduler.plan_append(key, 1 << 20, 0, now);
    scheduler.start_syncs(JournalStatus::default(), now, &mut begun);
    let others = [1, 2].map(|index| PartitionKey { index: PartitionIndex(index), ..key });
    others.into_iter().for_each(|other| scheduler.add(other));
    scheduler.sync_in_background(others[0], now);
    scheduler.sync_now(others[1]);
    scheduler.start_syncs(JournalStatus::default(), now, &mut begun);
    assert_eq!(begun, [Priority::Sealed, Priority::Background, Priority::Urgent]);
}

#[test]
fn large_append_yields_unless_a_commit_waits_for_its_log() {
    for (is_awaited, expected) in [(false, Priority::Background), (true, Priority::Urgent)] {
        let ((mut scheduler, key, now), mut begun) = (with_log(), Vec::new());
        assert!(!scheduler.plan_append(key, 1 << 20, 0, now));
        scheduler.make_durable_in_background(key, now);
        if is_awaited {
            scheduler.make_durable(key);
        }
        scheduler.start_syncs(JournalStatus::default(), now, &mut begun);
        assert_eq!(begun, [expected]);
    }
}
