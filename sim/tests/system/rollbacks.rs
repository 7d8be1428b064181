//! Tests brokers that return with a discarded log or an older copy of their directory, and how soon a
//! partition has a leader after a kill.

use super::METADATA;
use super::retention::{Fixture, LATEST, run, topic};
use ::client::single;
use model::time::Duration;
use protocol::messages::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};
use protocol::messages::elect_leaders::ElectLeadersRequest;

const ONE: &[(&str, &str)] = &[("min.insync.replicas", "1")];
const TWO: &[(&str, &str)] = &[("min.insync.replicas", "2")];
const UNCLEAN: &[(&str, &str)] = &[("unclean.leader.election.enable", "true")];
/// The node that stops last, and is therefore the last leader.
const LAST: usize = 1;
/// The node with the other replica.
const PEER: usize = 2;
/// `broker.session.timeout.ms`, in seconds.
const SESSION: u64 = 9;

impl Fixture {
    /// Moves the partition off the controller's node, and produces five records.
    async fn use_two_replicas(&self) {
        let partition = ReassignablePartition { partition_index: 0, replicas: Some(vec![2, 3]) };
        let topics = vec![ReassignableTopic { name: topic().name, partitions: vec![partition] }];
        self.call(0, 0, &AlterPartitionReassignmentsRequest { topics, ..Default::default() }).await;
        self.seconds(2).await;
        self.in_sync(2).await;
        self.produce(5, 1).await;
    }

    async fn kill_both(&self) {
        for node in [PEER, LAST] {
            self.nodes[node].kill();
            self.seconds(1).await;
        }
    }

    /// Leaves the last leader's files as `log salvage --discard` does.
    fn discard(&self) {
        let mut copy = self.nodes[LAST].disk().live();
        let paths = copy.files().map(|(path, _)| (path.display().to_string(), copy.read(path).unwrap()));
        let is_kept = |path: &str| !path.starts_with("t-0/") && !path.ends_with("-offset-checkpoint");
        let mut files = Vec::from_iter(paths.filter(|(path, _)| is_kept(path)));
        files.push((".tidemark-incomplete".to_owned(), "t-0\n".into()));
        copy.set_files(files);
        self.nodes[LAST].disk().load(&copy);
    }

    async fn has_leader(&self) -> bool {
        let response = self.call(0, METADATA, &single::one_topic(&topic().name)).await;
        response.topics[0].partitions[0].leader_id > 0
    }

    /// Starts the last leader, kills it after `millis`, and starts it again. It must not lead.
    async fn start_incomplete(&self, millis: u64) {
        self.boot(LAST);
        self.world.sleep(Duration::from_millis(millis)).await;
        self.nodes[LAST].power_loss();
        self.boot(LAST);
        self.seconds(60).await;
        assert!(!self.has_leader().await, "interrupted after {millis} ms");
    }

    async fn assert_complete(&self, records: i64) {
        self.seconds(5).await;
        assert!(self.has_leader().await);
        self.in_sync(2).await;
        assert_eq!(self.offset(LATEST).await, records);
    }
}

#[test]
fn copy_from_the_registered_epoch_waits_for_the_other_eligible_replica() {
    for (configs, seconds) in [(TWO, 60), (ONE, 5)] {
        run(seconds, configs, move |fixture| async move {
            fixture.use_two_replicas().await;
            let copy = fixture.nodes[LAST].disk().live();
            fixture.produce(5, 1).await;
            fixture.kill_both().await;
            fixture.nodes[LAST].disk().load(&copy);
            fixture.boot(LAST);
            fixture.seconds(seconds).await;
            fixture.boot(PEER);
            fixture.assert_complete(10).await;
        });
    }
}

#[test]
fn copy_from_an_earlier_epoch_waits_for_all_replicas() {
    for (seed, millis) in [20, 60, 100, 150, 250, 5_000].into_iter().enumerate() {
        run(seed as u64, ONE, move |fixture| async move {
            fixture.use_two_replicas().await;
            fixture.nodes[LAST].kill();
            if seed % 2 == 0 {
                fixture.boot_for(LAST, Some(3));
                fixture.nodes[LAST].ended().await;
            }
            let copy = fixture.nodes[LAST].disk().live();
            fixture.boot(LAST);
            fixture.seconds(3).await;
            fixture.in_sync(2).await;
            fixture.produce(5, 1).await;
            fixture.kill_both().await;
            fixture.nodes[LAST].disk().load(&copy);
            fixture.start_incomplete(millis).await;
            fixture.boot(PEER);
            fixture.assert_complete(10).await;
        });
    }
}

#[test]
fn discarded_last_leader_is_not_elected_in_place_of_a_lagging_replica() {
    for (configs, millis) in [(ONE, 50), (ONE, 5_000), (UNCLEAN, 100)] {
        run(millis, configs, move |fixture| async move {
            fixture.use_two_replicas().await;
            fixture.kill_both().await;
            fixture.discard();
            fixture.start_incomplete(millis).await;
            fixture.boot(PEER);
            fixture.seconds(5).await;
            assert_eq!(fixture.has_leader().await, configs == UNCLEAN);
            let request =
                ElectLeadersRequest { election_type: 1, topic_partitions: None, ..Default::default() };
            fixture.call(0, 2, &request).await;
            fixture.assert_complete(5).await;
        });
    }
}

/// Kafka accepts the registration when the killed incarnation's session has expired, and elects it at once.
#[test]
fn killed_last_leader_returns_alone_and_leads_as_soon_as_on_kafka() {
    for down in [0, 4, 30] {
        run(down, ONE, move |fixture| async move {
            fixture.use_two_replicas().await;
            fixture.kill_both().await;
            fixture.seconds(down).await;
            fixture.boot(LAST);
            fixture.seconds(SESSION.saturating_sub(down + 1)).await;
            fixture.world.sleep(Duration::from_millis(500)).await;
            assert!(fixture.has_leader().await, "down for {down} s");
            assert_eq!(fixture.offset(LATEST).await, 5);
        });
    }
}

#[test]
fn last_leader_that_lost_power_waits_for_the_others_however_long_it_was_down() {
    run(0, ONE, |fixture| async move {
        fixture.use_two_replicas().await;
        fixture.kill_both().await;
        fixture.nodes[LAST].power_loss();
        fixture.seconds(30).await;
        fixture.boot(LAST);
        fixture.seconds(8).await;
        assert!(!fixture.has_leader().await);
        fixture.seconds(4).await;
        assert!(fixture.has_leader().await);
    });
}
