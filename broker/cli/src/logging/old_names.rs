//! Logger names are module paths. This maps the paths of earlier releases to the modules that now hold their
//! code.

const SERVER: &str = "tidemark_server::";

/// The old and the current path within the server crate, for each moved module that logs.
const MOVED: &[(&str, &str)] = &[
    ("alterations", "replication::alter_partition"),
    ("aside", "storage::dir_rename"),
    ("checkpoints", "storage::checkpoints"),
    ("cleaner", "shard::cleanup::log_cleaner"),
    ("connection", "network::connection"),
    ("connection::progress", "network::progress"),
    ("connection::responses", "network::response_queue"),
    ("damage", "replication::replica_repair"),
    ("doors", "network::acceptor"),
    ("ends", "cluster::remote_offsets"),
    ("fetcher::line", "replication::fetcher::replica_fetcher"),
    ("format", "storage::format"),
    ("groups::coordinator", "coordinator_runtime::event_loop"),
    ("groups::journal", "coordinator_runtime::partition_log"),
    ("groups::journal", "groups::loader"),
    ("handlers::find_coordinator", "handlers::group::find_coordinator"),
    ("handlers::loggers", "handlers::admin::broker_loggers"),
    ("handlers::metadata", "handlers::admin::metadata"),
    ("ignored_configs", "cluster::ignored_configs"),
    ("metadata::applier", "cluster::metadata_publisher"),
    ("metadata::boot", "cluster::broker_lifecycle"),
    ("metadata::boot", "kraft::startup"),
    ("metadata::decisions", "kraft::controller_writes"),
    ("metadata::effects", "kraft::raft_effects"),
    ("metadata::holdings", "cluster::local_replicas"),
    ("metadata::inquiry", "kraft::failure_detector::probe"),
    ("metadata::inspection", "kraft::inspection"),
    ("metadata::lifecycle", "cluster::broker_lifecycle"),
    ("metadata::membership", "cluster::controller_registration"),
    ("metadata::node", "kraft::driver"),
    ("metadata::peers", "kraft::peers"),
    ("metadata::probes", "kraft::failure_detector"),
    ("metadata::recoveries", "kraft::unclean_recovery"),
    ("metadata::restore", "kraft::snapshot::restore"),
    ("metadata::snapshots", "kraft::snapshot"),
    ("metadata::timestamps", "kraft::timestamps"),
    ("producer_ids", "cluster::producer_id_manager"),
    ("refusal", "shard::error_codes"),
    ("removals", "storage::dir_deletion"),
    ("shard", "shard::produce::append"),
    ("shard::cleaning", "shard::cleanup::compaction"),
    ("shard::closing", "shard::replica::close"),
    ("shard::following", "shard::replica::follower"),
    ("shard::forgetting", "shard::produce::producer_expiry"),
    ("shard::holding", "shard::replica::roles"),
    ("shard::open", "storage::recovery_report"),
    ("shard::reading", "shard::fetch::read"),
    ("shard::retention", "shard::cleanup::retention"),
    ("shard::trims", "shard::cleanup::log_start"),
    ("space", "storage::disk_space"),
    ("transactions", "storage::open_transactions"),
];

/// The only module of `tidemark local` that logs.
const SUPERVISOR: &str = "tidemark::commands::local::supervisor";
/// Its paths in c6f19e4 and in 8c868d33.
const OLD_SUPERVISORS: [&str; 2] = ["tidemark::local", "tidemark::commands::local_supervisor"];

/// The current modules that the logger `name` once covered and does not cover by prefix today.
pub(super) fn moved_modules(name: &str) -> impl Iterator<Item = String> {
    let prefix = name.strip_prefix(SERVER).filter(|prefix| !prefix.is_empty());
    let is_moved = move |(old, current): &&(&str, &str)| {
        prefix.is_some_and(|prefix| old.starts_with(prefix) && !current.starts_with(prefix))
    };
    let supervisor = OLD_SUPERVISORS.contains(&name).then(|| SUPERVISOR.to_owned());
    MOVED.iter().filter(is_moved).map(|(_, current)| format!("{SERVER}{current}")).chain(supervisor)
}

#[cfg(test)]
#[path = "old_names_test.rs"]
mod tests;
