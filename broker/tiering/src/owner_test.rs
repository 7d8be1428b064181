//! Tests the ownership of a store with clusters of one broker, which crash and are copied at any step.

use super::*;
use model::{PartitionIndex, PartitionKey, Timestamp, TopicId};
use proptest::prelude::*;

const HOME: Place = Place { directory: 1, host: 1 };
const OTHER_HOST: Place = Place { directory: 1, host: 2 };
const OTHER_DIRECTORY: Place = Place { directory: 2, host: 1 };
const ID: Uuid = Uuid([7; 16]);

/// A cluster of one broker.
#[derive(Clone)]
struct Cluster {
    lineage: Lineage,
    me: Candidate,
    /// A committed token that is not in the store yet, with the listing before it.
    pending: Option<(Uuid, OwnerEntries)>,
}

#[derive(Default)]
struct Store {
    entries: OwnerEntries,
    now: Instant,
    tokens: u64,
}

impl Cluster {
    /// A cluster that owns the store.
    fn new(store: &mut Store) -> Cluster {
        let me = Candidate { broker: BrokerId(1), place: HOME, claim: None, is_accepted: false };
        let mut cluster = Cluster { lineage: Lineage::default(), me, pending: None };
        assert_eq!(cluster.settle(store), Standing::Owner { is_awaited: false });
        cluster
    }

    fn started_at(&self, place: Place) -> Cluster {
        Cluster { me: Candidate { place, claim: None, ..self.me }, pending: None, ..self.clone() }
    }

    fn standing(&self, store: &Store) -> Standing {
        self.lineage.standing(&self.me, &store.entries, store.now)
    }

    fn commit(&mut self, store: &mut Store) -> Uuid {
        store.tokens += 1;
        let token = Uuid::from_random_bits(store.tokens << 32, 1);
        let key = PartitionKey { topic: TopicId(ID), index: PartitionIndex(0) };
        let by = Author { broker: self.me.broker, now: Timestamp(0) };
        self.lineage.replay(&self.me.place.record(&TopicPartition { name: "list".into(), key }, token, by));
        token
    }

    /// Makes one write. An owner advances also without need if `is_busy`.
    fn step(&mut self, store: &mut Store, is_busy: bool) {
        if let Some((token, before)) = self.pending.take() {
            let history = before.history().unwrap_or(History { id: ID, generation: 0 }).next();
            store.entries.0.push(OwnerEntry::Generation(history, token));
            store.entries.0.retain(|entry| before.outdated().all(|it| it != *entry));
            self.me.is_accepted = false;
            return;
        }
        match self.standing(store) {
            Standing::Owner { is_awaited: false } if !is_busy => {}
            Standing::Owner { .. } | Standing::Unowned | Standing::Advance => {
                self.pending = Some((self.commit(store), store.entries.clone()));
            }
            Standing::Announce => _ = self.commit(store),
            Standing::Claim => {
                store.tokens += 1;
                let token = Uuid::from_random_bits(store.tokens << 32, 1);
                store.entries.0.push(OwnerEntry::Claim(token));
                self.me.claim = Some((token, store.now));
            }
            Standing::Wait => store.now = store.now + CLAIM_TIME / 3,
            Standing::Refused | Standing::Moved => {}
        }
    }

    fn settle(&mut self, store: &mut Store) -> Standing {
        (0..10).for_each(|_| self.step(store, false));
        self.standing(store)
    }

    fn owns(&self, store: &Store) -> bool {
        matches!(self.standing(store), Standing::Owner { .. })
    }
}

#[test]
fn entry_is_read_from_its_key() {
    for entry in [OwnerEntry::Claim(ID), OwnerEntry::Generation(History { id: ID, generation: 12 }, ID)] {
        assert_eq!(OwnerEntry::parse(&entry.key()), Some(entry));
    }
    assert_eq!(OwnerEntry::parse("tidemark-owner.properties"), None);
    assert_eq!(OwnerEntry::parse("tidemark-owner/notes.txt"), None);
}

#[test]
fn running_original_answers_the_claim_of_its_copy() {
    let mut store = Store::default();
    let mut original = Cluster::new(&mut store);
    let mut copy = original.started_at(OTHER_HOST);
    (0..3).for_each(|_| copy.step(&mut store, false));
    assert_eq!(original.settle(&mut store), Standing::Owner { is_awaited: false });
    assert_eq!(copy.settle(&mut store), Standing::Refused);
}

#[test]
fn copy_in_another_directory_waits_for_the_operator_also_after_a_restart() {
    let mut store = Store::default();
    let original = Cluster::new(&mut store);
    let mut copy = original.started_at(OTHER_DIRECTORY);
    assert_eq!(copy.settle(&mut store), Standing::Moved);
    assert_eq!(copy.started_at(OTHER_DIRECTORY).settle(&mut store), Standing::Moved);
    assert_eq!(original.standing(&store), Standing::Owner { is_awaited: false });
    copy.me.is_accepted = true;
    assert_eq!(copy.settle(&mut store), Standing::Owner { is_awaited: false });
    assert_eq!(original.standing(&store), Standing::Refused);
}

#[test]
fn place_outlasts_its_token() {
    let mut store = Store::default();
    let mut cluster = Cluster::new(&mut store);
    cluster.me.broker = BrokerId(2);
    cluster.settle(&mut store);
    (0..2 * TOKENS_MAX).for_each(|_| cluster.step(&mut store, true));
    cluster.me.broker = BrokerId(1);
    assert_eq!((cluster.lineage.numbers.len(), store.entries.0.len()), (TOKENS_MAX, 2));
    assert!(cluster.owns(&store));
    assert_eq!(cluster.started_at(OTHER_DIRECTORY).settle(&mut store), Standing::Moved);
}

proptest! {
    #[test]
    fn cluster_without_a_copy_keeps_its_store_through_any_crashes(steps in prop::collection::vec(0u32..8, 0..60)) {
        let mut store = Store::default();
        let mut cluster = Cluster::new(&mut store);
        for step in steps {
            match step {
                0..3 => cluster = cluster.started_at(Place { host: step, ..HOME }),
                _ => cluster.step(&mut store, true),
            }
        }
        prop_assert_eq!(cluster.settle(&mut store), Standing::Owner { is_awaited: false });
    }

    #[test]
    fn at_most_one_of_a_cluster_and_its_copies_owns_the_store(
        steps in prop::collection::vec((0usize..4, 0u32..12), 0..120),
    ) {
        let mut store = Store::default();
        let mut clusters = vec![Cluster::new(&mut store)];
        for (host, (at, step)) in (10..).zip(steps) {
            let at = at % clusters.len();
            match step {
                0 => clusters.push(clusters[at].started_at(Place { host, ..HOME })),
                1 => clusters[at] = clusters[at].started_at(Place { host, ..HOME }),
                _ => clusters[at].step(&mut store, step == 2),
            }
            prop_assert!(clusters.iter().filter(|it| it.owns(&store)).count() <= 1);
        }
    }
}
