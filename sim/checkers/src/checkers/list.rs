//! Lists the checkers of a history and of a simulation.

use super::durability::{acked_synced, log_dir_failures, recovered};
use super::groups::{committed_offsets, owners, skipped_records};
use super::liveness::{bounded, isolated_leaders, isolation, progress};
use super::quorum::{
    broker_fencing, committed, configs, image, one_vote, quorum_epochs, stable_leadership, stale_epochs,
    topic_ids,
};
use super::records::{all_served, client_records, one_log, records_kept, truncation_detection};
use super::replication::{idle_logs, in_sync, one_leader};
use super::{
    Checker, Checkers, Expected, RegisteredChecker, admin, audits, durability, log_dirs, membership, quorum,
    registry, security, share, tiers, transactions,
};

/// Registers a checker that receives broker events.
pub(super) fn with_events(checker: impl Checker + 'static) -> RegisteredChecker {
    RegisteredChecker::new(Box::new(checker), true)
}

/// Registers a checker that does not receive broker events.
pub(super) fn without_events(checker: impl Checker + 'static) -> RegisteredChecker {
    RegisteredChecker::new(Box::new(checker), false)
}

/// Makes a checker leave out the nodes whose files a fault has changed.
fn of_intact_nodes(registered: RegisteredChecker) -> RegisteredChecker {
    RegisteredChecker { needs_intact_files: true, ..registered }
}

impl Checkers {
    /// The checkers that need only a history.
    pub fn of_history() -> Checkers {
        Checkers::of_clients(false)
    }

    /// No checker.
    pub fn none() -> Checkers {
        Checkers::with(Vec::new())
    }

    /// Whether there is no checker.
    pub fn is_empty(&self) -> bool {
        self.checkers.is_empty()
    }

    /// Stops the checkers that do not apply to the degraded phase.
    pub fn begin_degraded_phase(&mut self) {
        for registered in &mut self.checkers {
            registered.has_stopped = !audits::degraded_service::CHECKERS.contains(&registered.checker.name());
        }
    }

    /// The checkers of a simulation whose clients write no history, and so may have deleted any record or
    /// topic.
    pub fn of_unknown_clients(voters: usize) -> Checkers {
        let mut all = Checkers::of_simulation(&Expected {
            budget: Default::default(),
            voters,
            calm: false,
            sound: true,
        });
        all.context.records.permit_all_deletions();
        // It stays in the list, so that its rules are reported as not evaluated.
        all.checkers.iter_mut().for_each(|it| it.has_stopped = it.checker.name() == "topic_ids");
        all
    }

    /// The checkers of client operations. `has_events` is whether they also get broker events.
    fn of_clients(has_events: bool) -> Checkers {
        Checkers::with(vec![
            without_events(client_records::ClientRecords::default()),
            without_events(truncation_detection::TruncationDetection::default()),
            without_events(quorum::topic_changes::TopicChanges::default()),
            without_events(owners::Owners::default()),
            without_events(skipped_records::SkippedRecords::default()),
            without_events(committed_offsets::CommittedOffsets::new(has_events)),
            without_events(configs::Configs::default()),
        ])
    }

    /// The checkers of client operations, plus those that inspect broker events and disks.
    pub fn of_simulation(expected: &Expected) -> Checkers {
        let Expected { budget, voters, calm, sound } = *expected;
        let mut all = Checkers::of_clients(true);
        all.checkers.extend([
            with_events(records_kept::RecordsKept),
            with_events(one_log::OneLog),
            without_events(all_served::AllServed),
            with_events(acked_synced::AckedSynced::default()),
            with_events(in_sync::InSync::default()),
            with_events(one_leader::OneLeader::default()),
            with_events(one_vote::OneVote::default()),
            without_events(topic_ids::TopicIds::default()),
            with_events(committed::Committed::new(voters)),
            with_events(quorum::voter_sets::VoterSets::default()),
            with_events(quorum_epochs::QuorumEpochs::default()),
            without_events(image::Image::default()),
            with_events(stale_epochs::StaleEpochs::default()),
            with_events(broker_fencing::BrokerFencing::new(calm)),
            of_intact_nodes(with_events(recovered::Recovered::default())),
            with_events(durability::replayed_state::ReplayedState),
            of_intact_nodes(with_events(durability::file_removals::FileRemovals::default())),
            with_events(durability::paused_leaders::PausedLeaders::default()),
            of_intact_nodes(without_events(durability::stored_files::StoredFiles)),
            without_events(progress::Progress::Recovery),
            without_events(progress::Progress::Majority),
            with_events(isolated_leaders::IsolatedLeaders::default()),
            without_events(isolation::Isolation),
            with_events(idle_logs::IdleLogs::default()),
            with_events(log_dir_failures::LogDirFailures::new(sound)),
            with_events(stable_leadership::StableLeadership::default()),
            without_events(bounded::Bounded::new(budget)),
            without_events(audits::fetch_sessions::FetchSessions),
            with_events(audits::fetch_waits::FetchWaits::default()),
            without_events(audits::group_timeouts::GroupTimeouts),
            without_events(audits::quotas::Quotas),
            without_events(audits::producer_ids::ProducerIds::default()),
            without_events(audits::offset_expiry::OffsetExpiry::default()),
            with_events(audits::controlled_shutdown::ControlledShutdown::default()),
            without_events(progress::Progress::PeriodicWork),
            without_events(audits::responses::Responses),
            without_events(audits::error_causes::ErrorCauses::default()),
            without_events(audits::same_state::SameState),
            without_events(audits::degraded_service::DegradedService),
            without_events(quorum::controller_rules::ControllerRules::default()),
        ]);
        all.checkers.extend(of_features());
        all
    }
}

/// The checkers of the features that have their own clients.
fn of_features() -> Vec<RegisteredChecker> {
    vec![
        without_events(transactions::outcomes::Outcomes),
        without_events(transactions::fencing::Fencing::default()),
        without_events(transactions::exactly_once::ExactlyOnce::default()),
        with_events(transactions::producer_errors::ProducerErrors::default()),
        with_events(transactions::decided_markers::DecidedMarkers::default()),
        without_events(security::authorization::Authorization),
        without_events(security::authentication::Authentication),
        without_events(security::security_changes::SecurityChanges::default()),
        without_events(security::security_progress::SecurityProgress::default()),
        without_events(admin::admin_responses::AdminResponses),
        without_events(admin::group_descriptions::GroupDescriptions),
        without_events(admin::racks::Racks),
        without_events(admin::share_reads::ShareReads),
        without_events(admin::offset_writes::OffsetWrites::default()),
        without_events(admin::conformance::Conformance),
        with_events(log_dirs::replica_dirs::ReplicaDirs::default()),
        with_events(log_dirs::offline_dirs::OfflineDirs::default()),
        without_events(admin::balancing::Balancer::default()),
        without_events(tiers::remote_objects::RemoteObjects::default()),
        without_events(tiers::remote_work::RemoteWork),
        without_events(registry::schema_ids::SchemaIds::default()),
        without_events(registry::subject_versions::SubjectVersions::default()),
        without_events(membership::one_owner::OneOwner::default()),
        without_events(membership::member_commits::MemberCommits::default()),
        without_events(share::share_deliveries::ShareDeliveries::default()),
        with_events(share::share_locks::ShareLocks::default()),
        without_events(share::dead_letters::DeadLetters::default()),
    ]
}
