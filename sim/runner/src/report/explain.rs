//! Says in one plain sentence what it means that a checker failed.

use sim_checkers::checkers::Violation;

/// By the checker's name.
const SENTENCES: &[(&str, &str)] = &[
    ("all_served", "After the faults, a replica did not serve its log, or a damaged file was not repaired."),
    ("acked_synced", "A leader committed or acknowledged records before it had fsynced them."),
    ("admin_responses", "The response to an admin request contradicts the request or the cluster's setup."),
    (
        "authentication",
        "A node accepted an invalid login, rejected a valid one, or served an expired session.",
    ),
    ("authorization", "A node decided a request against the committed ACLs."),
    ("bounded", "A broker used more memory, descriptors, tasks or disk space than its budget."),
    ("committed", "Committed metadata was lost, differs between nodes, or was not durable on a majority."),
    ("committed_offsets", "A group got an offset that is not its latest commit."),
    ("configs", "A broker returned a topic config that a later change had replaced."),
    ("conformance", "A response of the healthy cluster differs from the one that a model predicts."),
    ("controlled_shutdown", "A broker shut down while it was still a leader or in an ISR."),
    ("controller_rules", "The controller wrote an ISR or an ELR that the election rules forbid."),
    (
        "offline_dirs",
        "A broker used an offline log directory, or a fault of one directory affected the others.",
    ),
    ("replica_dirs", "A replica is not in the one log directory that the metadata and the last move name."),
    ("balancing", "The balancer made a move that lowers a partition's safety, or did not reach a balance."),
    (
        "remote_objects",
        "An upload, a fetch from the bucket or a copy of the cluster broke a rule of tiered storage.",
    ),
    (
        "remote_work",
        "The brokers did not finish copying, offloading or deleting the segments of a tiered topic.",
    ),
    ("paused_leaders", "A leader that was replaced during its pause acknowledged a record afterwards."),
    ("isolated_leaders", "A broker kept acting as a leader after it was cut off."),
    ("degraded_service", "An operation kept failing in a state in which the manual says that it works."),
    ("error_causes", "A client got an error that no fault, leader change or request of its own explains."),
    ("exactly_once", "A read-process-write loop processed an input twice or not at all."),
    ("fencing", "A fenced producer changed something, or two producers got the same epoch."),
    ("fetch_sessions", "An incremental fetch response left out a change."),
    ("fetch_waits", "A fetch did not wait for as long as its request and the log require, or waited longer."),
    ("file_removals", "A broker removed or reused a file that fsynced records still depended on."),
    (
        "stored_files",
        "A broker's files did not have what it had just reported, or its cleaner lost a record.",
    ),
    ("group_descriptions", "A coordinator described a group in a state that it must never have."),
    (
        "group_timeouts",
        "A group removed a member too early or too late, or gave a healthy one no assignment.",
    ),
    ("image", "A node's metadata differs from a replay of its snapshot and log."),
    ("in_sync", "A replica is in the ISR without all the committed records."),
    ("isolation", "A healthy client was not served in time because of other clients."),
    ("majority_progress", "A healthy, connected majority of the cluster made no progress."),
    ("member_commits", "A group lost an acknowledged commit, or has a rejected one."),
    ("offset_expiry", "A committed offset expired too early or too late."),
    ("one_leader", "A leader epoch was used twice, or a broker led an epoch older than its last."),
    ("truncation_detection", "A consumer continued in a log that had diverged from what it had read."),
    ("one_log", "A replica, an object or a response differs from the log that the leaders have written."),
    ("one_owner", "Two members owned one partition, or the wrong member was fenced or could commit."),
    ("topic_changes", "The cluster lost a change of a topic that it had acknowledged."),
    ("topic_ids", "Clients saw a topic that the metadata quorum had not committed."),
    ("one_vote", "A voter voted for two candidates in one epoch."),
    ("broker_fencing", "The active controller fenced a broker that was running and reachable."),
    ("periodic_work", "A healthy cluster did not do its periodic work, such as retention or compaction."),
    ("outcomes", "A transaction did not end as its producer was told, or not the same way everywhere."),
    ("owners", "Two members of a group owned one partition, or a former owner committed an offset."),
    ("skipped_records", "A group skipped records that none of its members had read."),
    ("producer_ids", "A producer ID was assigned twice, or expired too early or too late."),
    ("client_records", "A client got a record twice, out of order, with a gap or not at all."),
    ("cluster_recovery", "The cluster did not recover in time after all faults had healed."),
    ("quorum_epochs", "An epoch or the high watermark of the metadata quorum went back."),
    ("quotas", "A quota throttled a client too little or for too long."),
    ("offset_writes", "A group returned an offset that its commits, transactions and deletions rule out."),
    ("share_reads", "A share group got other records than a consumer of the same log."),
    ("racks", "A replica was placed, or a consumer redirected, without regard to the brokers' racks."),
    ("replayed_state", "The controller or a coordinator has a state that its successor would not load."),
    ("records_kept", "The cluster lost or deleted records that it had to keep."),
    ("recovered", "What a broker recovered or derived from its disk does not match the log segments."),
    ("responses", "A broker gave another response than Kafka's rules require."),
    ("same_state", "The state of an idle cluster differs between brokers, or changed in a restart."),
    ("security_changes", "A change of an ACL, a credential or a token was lost, or made without a request."),
    ("security_progress", "A healed cluster did not serve a valid login or an allowed request in time."),
    ("idle_logs", "A leader did not finish its work on a log although the cluster was healthy and idle."),
    ("share_deliveries", "A share group skipped a record, got it too often, or miscounted its deliveries."),
    ("dead_letters", "A dead letter of a share group is missing or wrong."),
    ("share_locks", "Two members held one record, or the wrong member could acknowledge it."),
    ("log_dir_failures", "A broker failed its log directory although its disk was healthy."),
    ("stable_leadership", "The leader of the metadata quorum was challenged although it was healthy."),
    ("stale_epochs", "A node changed the metadata log in a stale epoch."),
    ("voter_sets", "A change of the voters could have allowed two disjoint majorities, or was lost."),
];

/// More exact sentences, by the checker's name and a part of its text.
const EXACT_SENTENCES: &[(&str, &str, &str)] = &[
    ("authorization", "had not loaded", "A node permitted a request before it had loaded the ACLs."),
    ("authorization", "was permitted", "A node permitted a request that the committed ACLs forbid."),
    ("in_sync", "truncated its log", "A replica in the ISR truncated committed records."),
    ("in_sync", "committed up to", "A leader committed records that a replica in the ISR does not have."),
    ("one_leader", "already led", "Two leaderships had the same leader epoch."),
    ("one_log", "back to", "A broker's high watermark went back."),
    ("owners", "assigned to both", "Two members of a group owned one partition."),
    (
        "owners",
        "committed in generation",
        "A group accepted a commit from a member that was no longer an owner.",
    ),
    ("records_kept", "records lost", "A broker became leader without all the committed records."),
];

/// The sentence for a violation.
pub(super) fn sentence(violation: &Violation) -> String {
    let Violation { invariant, checker, what, .. } = violation;
    if invariant == "user" {
        return format!("Your client or check {checker} failed.");
    }
    if let Some((.., sentence)) =
        EXACT_SENTENCES.iter().find(|(name, part, _)| *name == checker && what.contains(part))
    {
        return sentence.to_string();
    }
    let sentence = match checker.as_str() {
        "panic" if what.starts_with("hangs") => "The run did not end within its real-time limit.",
        "panic" if what.starts_with("panicked at sim/") || what.contains("/madsim-") => {
            "The simulator panicked."
        }
        "panic" if what.starts_with("panicked at ") => "A broker panicked.",
        "panic" => "The process of the run died.",
        name => match SENTENCES.iter().find(|(checker, _)| *checker == name) {
            Some((_, sentence)) => sentence,
            None => return format!("The checker {name} found a violation of invariant {invariant}."),
        },
    };
    sentence.to_string()
}
