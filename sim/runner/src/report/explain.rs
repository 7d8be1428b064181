//! Says in one plain sentence what it means that a checker failed.

use sim_checkers::checkers::Violation;

/// By the checker's name.
const SENTENCES: &[(&str, &str)] = &[
    (
        "acked_commits",
        "The cluster lost records or offsets of a transaction whose commit it had acknowledged.",
    ),
    ("acked_durable", "The cluster lost a record or a topic change that it had acknowledged."),
    ("acked_offset", "A record is stored twice, or not at the offset that was acknowledged."),
    ("acked_synced", "A leader committed or acknowledged records before it had fsynced them."),
    ("admin_responses", "The response to an admin request contradicts the request or the cluster's setup."),
    ("atomicity", "A transaction was committed in one place and aborted in another."),
    (
        "authentication",
        "A node accepted an invalid login, rejected a valid one, or served an expired session.",
    ),
    ("authorization", "A node decided a request against the committed ACLs."),
    ("bounded", "A broker used more memory, descriptors, tasks or disk space than its budget."),
    ("committed", "Committed metadata was lost, differs between nodes, or was not durable on a majority."),
    ("committed_offsets", "A group got an offset that is not its latest commit."),
    ("committed_reads", "A consumer read something of an open or aborted transaction as committed."),
    ("complete_leader", "A broker became leader without all the committed records."),
    ("configs", "A broker returned a topic config that a later change had replaced."),
    ("conformance", "A response of the healthy cluster differs from the one that a model predicts."),
    ("controlled_shutdown", "A broker shut down while it was still a leader or in an ISR."),
    ("controller_rules", "The controller wrote an ISR or an ELR that the election rules forbid."),
    ("corrupt_journal", "A broker opened a log without records that its corrupt journal had held."),
    (
        "set_aside",
        "A replica found that its leader lacks committed records, although nothing permits a loss.",
    ),
    ("damage", "A damaged file caused a wrong response or was never repaired, although a copy was intact."),
    (
        "offline_dirs",
        "A broker used an offline log directory, or a fault of one directory affected the others.",
    ),
    ("replica_dirs", "A replica is not in the one log directory that the metadata and the last move name."),
    ("balancing", "The balancer made a move that lowers a partition's safety, or did not reach a balance."),
    ("remote_objects", "The bucket got a wrong copy or lost the last one, or a fetch from it was wrong."),
    (
        "remote_work",
        "The brokers did not finish copying, offloading or deleting the segments of a tiered topic.",
    ),
    ("paused_leaders", "A leader that was replaced during its pause acknowledged a record afterwards."),
    ("isolated_leaders", "A broker kept acting as a leader after it was cut off."),
    ("degraded_service", "An operation kept failing in a state in which the manual says that it works."),
    ("definite_error", "A broker rejected records that it has stored."),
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
    ("in_range", "A consumer was told that a committed offset is out of range."),
    ("in_sync", "A replica is in the ISR without all the committed records."),
    ("isolation", "A healthy client was not served in time because of other clients."),
    ("log_matching", "Two replicas have different records at the same offset and leader epoch."),
    ("log_starts", "A log start offset moved back, or passed records that had to be kept."),
    ("lookups", "A broker returned an offset that does not match its log."),
    ("majority_progress", "A healthy, connected majority of the cluster made no progress."),
    ("member_commits", "A group lost an acknowledged commit, or has a rejected one."),
    ("offset_expiry", "A committed offset expired too early or too late."),
    ("one_leader", "A leader epoch was used twice, or a broker led an epoch older than its last."),
    ("truncation_detection", "A consumer continued in a log that had diverged from what it had read."),
    ("one_owner", "Two members owned one partition, or the wrong member was fenced or could commit."),
    ("one_record", "An offset held two different records, or one that no producer sent."),
    ("topic_ids", "Clients saw a topic that the metadata quorum had not committed."),
    ("one_vote", "A voter voted for two candidates in one epoch."),
    ("broker_fencing", "The active controller fenced a broker that was running and reachable."),
    ("order", "A producer's records are stored in another order than it sent them."),
    ("periodic_work", "A healthy cluster did not do its periodic work, such as retention or compaction."),
    ("owners", "Two members of a group owned one partition, or a former owner committed an offset."),
    ("partition_epochs", "A replica has records that the leader of their epoch did not write."),
    ("skipped_records", "A group skipped records that none of its members had read."),
    ("polls", "A consumer got records with a gap, out of order, or corrupt."),
    ("producer_ids", "A producer ID was assigned twice, or expired too early or too late."),
    ("cluster_recovery", "The cluster did not recover in time after all faults had healed."),
    ("quorum_epochs", "An epoch or the high watermark of the metadata quorum went back."),
    ("quotas", "A quota throttled a client too little or for too long."),
    ("offset_writes", "A group returned an offset that its commits, transactions and deletions rule out."),
    ("share_reads", "A share group got other records than a consumer of the same log."),
    ("racks", "A replica was placed, or a consumer redirected, without regard to the brokers' racks."),
    ("read_cycles", "Transactions read each other's records."),
    ("replayed_state", "The controller or a coordinator has a state that its successor would not load."),
    ("recovered", "What a broker recovered or derived from its disk does not match the log segments."),
    ("responses", "A broker gave another response than Kafka's rules require."),
    ("same_state", "The state of an idle cluster differs between brokers, or changed in a restart."),
    ("security_changes", "A change of an ACL, a credential or a token was lost, or made without a request."),
    ("security_progress", "A healed cluster did not serve a valid login or an allowed request in time."),
    ("sequences", "A log has a producer's batch twice, out of sequence, or from a stale producer epoch."),
    ("idle_logs", "A leader did not finish its work on a log although the cluster was healthy and idle."),
    ("share_deliveries", "A share group skipped a record, got it too often, or miscounted its deliveries."),
    ("dead_letters", "A dead letter of a share group is missing or wrong."),
    ("share_locks", "Two members held one record, or the wrong member could acknowledge it."),
    ("snapshot_below", "Metadata left a node's log without a snapshot that covers it."),
    ("log_dir_failures", "A broker failed its log directory although its disk was healthy."),
    ("stable_leadership", "The leader of the metadata quorum was challenged although it was healthy."),
    ("stable_offsets", "A last stable offset passed an open transaction, or a transaction did not end."),
    ("stale_epochs", "A node changed the metadata log in a stale epoch."),
    ("tombstones", "Compaction removed a tombstone too early, or kept a record that it deletes."),
    ("unique_records", "A topic with transactions has a record twice, or two records at one offset."),
    ("voter_sets", "A change of the voters could have allowed two disjoint majorities, or was lost."),
    ("watermark", "A broker served uncommitted records, or a high watermark went back."),
];

/// More exact sentences, by the checker's name and a part of its text.
const EXACT_SENTENCES: &[(&str, &str, &str)] = &[
    ("acked_durable", "records lost", "The cluster lost records that it had acknowledged."),
    ("authorization", "had not loaded", "A node permitted a request before it had loaded the ACLs."),
    ("authorization", "was permitted", "A node permitted a request that the committed ACLs forbid."),
    ("in_sync", "truncated its log", "A replica in the ISR truncated committed records."),
    ("in_sync", "committed up to", "A leader committed records that a replica in the ISR does not have."),
    ("one_leader", "already led", "Two leaderships had the same leader epoch."),
    ("one_record", "and is now", "An offset held two different records."),
    ("owners", "assigned to both", "Two members of a group owned one partition."),
    (
        "owners",
        "committed in generation",
        "A group accepted a commit from a member that was no longer an owner.",
    ),
    ("watermark", "back to", "A broker's high watermark went back."),
    ("watermark", "served offsets", "A broker served records that were not committed."),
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
