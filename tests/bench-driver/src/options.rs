//! The command line of `cargo xtask bench`, and the rows that it selects.

use super::page::Page;
use super::rows::{ROWS, Row};
use super::workloads::{Case, Kind, Library, System, WORKLOADS, Workload};
use super::{balancer, comparison, everyday, log_dirs, recovery, tiered, volume};
use clap::builder::{PossibleValuesParser, TypedValueParser};
use clap::{ArgAction, Parser};
use std::num::NonZeroUsize;
use std::path::PathBuf;

/// The measurements of the runtime's disk costs, which are not rows of the table.
pub(super) const DISK_COSTS: [&str; 2] = ["sync-many", "inline-write"];

/// The comparison, and the other rows that the targets need.
const TARGETS: &str = "targets";
/// All workloads, and [`LARGE_BATCH_ROWS`].
const ALL_WORKLOADS: &str = "workloads";
/// The group for TLS and ACLs. It runs only if it is named, because its load generator needs OpenSSL.
const SECURITY: &str = "security";
/// The group for the schema registry, REST and schema validation. It runs only if it is named.
const REGISTRY: &str = "registry";
/// The group for the import of CSV files. It runs only if it is named.
const FILES: &str = "files";
/// The group for the web console. It runs only if it is named.
const CONSOLE: &str = "console";
/// The group for consumer groups of KIP-848. It runs only if it is named.
const CONSUMER_GROUPS: &str = "consumer-groups";
/// The group for share groups. It runs only if it is named.
const SHARE_GROUPS: &str = "share-groups";
/// The comparison with `--baseline` that needs no other client. It runs only if it is named.
const BUILDS: &str = "builds";
/// The group for the cluster of `tidemark-sim serve`. It runs only if it is named.
const APP: &str = "app";
/// The paired rows of [`ALL_WORKLOADS`].
const LARGE_BATCH_ROWS: [&str; 4] =
    ["produce-1k-durable", "produce-100b", "consume-1k", "replicated-1k-durable"];
/// The number of pairs for [`LARGE_BATCH_ROWS`] in a group.
const GROUP_PAIRS: usize = 3;
/// The most partitions of a traffic row with `--targets-only`.
const TARGET_PARTITIONS_MAX: u64 = 1000;

/// Compares the release binary with Apache Kafka, and updates the pages in docs/results and the README.
#[derive(Debug, Parser)]
#[command(bin_name = "cargo xtask bench", no_binary_name = true, args_override_self = true)]
pub(super) struct Options {
    /// Rows or groups to measure, by default all but comparison, everyday, security, registry, files,
    /// console, consumer-groups, share-groups, recovery, log-dirs, balancer, tiered, app and builds.
    /// sync-many and inline-write must stand alone
    #[arg(value_name = "ROW", value_parser = names())]
    names: Vec<String>,
    /// Number of pairs for the comparison and every paired row, of rounds for everyday, and of runs for
    /// every other row
    #[arg(long, visible_alias = "rounds", value_name = "N")]
    pub(super) pairs: Option<NonZeroUsize>,
    /// Run a tenth of the load and one pair, and write no page
    #[arg(long)]
    pub(super) quick: bool,
    /// Measure only Tidemark
    #[arg(long)]
    no_peer: bool,
    /// Systems to measure, separated by commas
    #[arg(long, action = ArgAction::Set, value_delimiter = ',')]
    systems: Vec<System>,
    /// Partition counts of the comparison, everyday and the workloads, separated by commas. recovery uses
    /// the first
    #[arg(long, value_name = "N", action = ArgAction::Set, value_delimiter = ',')]
    #[arg(value_parser = clap::value_parser!(u64).range(1..=1_000_000))]
    partitions: Vec<u64>,
    /// The data of a node in cold-restart and corrupt-journal
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..=1_000_000))]
    pub(super) megabytes: Option<u64>,
    /// Run the comparison, everyday and the workloads only on one node, or only on three
    #[arg(long, value_parser = PossibleValuesParser::new(["1", "3"]).try_map(|word| word.parse::<usize>()))]
    nodes: Option<usize>,
    /// The client of the comparison and of everyday, except for TLS, 100-byte records and serial-*
    #[arg(long)]
    client: Option<Library>,
    /// Run only those cases of the selected workloads that the targets need
    #[arg(long)]
    targets_only: bool,
    /// Duration of each run [default: 30 or 90 in the comparison, 3 to 10 in everyday, 8 in log-dirs, 5 in
    /// tiered, 4 for a workload, 1 with --quick]
    #[arg(long, value_name = "S", value_parser = clap::value_parser!(u64).range(1..=600))]
    seconds: Option<u64>,
    /// A prebuilt broker to measure, instead of building one
    #[arg(long, value_name = "FILE")]
    pub(super) binary: Option<PathBuf>,
    /// The commit of --binary. With it, the results of a prebuilt broker go into the docs
    #[arg(long, value_name = "NAME", requires = "binary", value_parser = commit_name)]
    pub(super) commit: Option<String>,
    /// Another build of the broker to measure for comparison
    #[arg(long, value_name = "FILE")]
    pub(super) baseline: Option<PathBuf>,
    /// The commit of --baseline, for the setup line
    #[arg(long, value_name = "NAME", requires = "baseline", value_parser = commit_name)]
    pub(super) baseline_commit: Option<String>,
    /// A prebuilt tidemark-sim for app, from the same commit as --binary
    #[arg(long, value_name = "FILE", requires = "binary")]
    pub(super) simulator: Option<PathBuf>,
    /// A prebuilt tidemark-bench, instead of building one
    #[arg(long, value_name = "FILE")]
    pub(super) generator: Option<PathBuf>,
    /// A broker setting in the everyday rows, except for Kafka and the baseline. May be repeated
    #[arg(long = "set", value_name = "NAME=VALUE")]
    pub(super) settings: Vec<String>,
    #[command(flatten)]
    pub(super) volume: volume::Model,
}

fn names() -> PossibleValuesParser {
    let rows = WORKLOADS.iter().map(|workload| workload.name).chain(ROWS.iter().map(|row| row.name));
    let groups =
        [TARGETS, ALL_WORKLOADS, SECURITY, REGISTRY, FILES, CONSOLE, CONSUMER_GROUPS, SHARE_GROUPS, BUILDS]
            .into_iter()
            .chain([APP, recovery::NAME, log_dirs::NAME, balancer::NAME, tiered::NAME])
            .chain(tiered::ROWS)
            .chain(balancer::ROWS)
            .chain(recovery::ROWS)
            .chain(log_dirs::ROWS)
            .chain(Page::WORKLOADS.map(Page::name));
    let compared = [comparison::NAME].into_iter().chain(comparison::rows::ROWS.iter().map(|row| row.name));
    PossibleValuesParser::new(compared.chain(everyday_names()).chain(groups).chain(rows).chain(DISK_COSTS))
}

fn everyday_names() -> impl Iterator<Item = &'static str> {
    let rows = everyday::rows::ROWS.iter().map(|row| row.name);
    [everyday::NAME].into_iter().chain(everyday::rows::PREFIXES).chain(rows)
}

fn uses_no_stock_client(name: &str) -> bool {
    [REGISTRY, FILES, CONSOLE, BUILDS, APP, log_dirs::NAME, balancer::NAME].contains(&name)
        || balancer::ROWS.contains(&name)
        || log_dirs::ROWS.contains(&name)
        || (tiered::ROWS.contains(&name) && name != tiered::DIRECTORY_READ)
}

/// Accepts a name that fits in a cell of a Markdown table.
fn commit_name(word: &str) -> Result<String, &'static str> {
    if word.is_empty() || word.contains(|c: char| c.is_whitespace() || c == '|') {
        return Err("expected one word without |");
    }
    Ok(word.to_string())
}

impl Options {
    pub(super) fn parse_arguments(args: &[String]) -> Result<Options, String> {
        let mut options = match Options::try_parse_from(args) {
            Ok(options) => options,
            // Clap would exit with 2, but xtask's code for invalid arguments is 1.
            Err(error) if error.use_stderr() => return Err(error.to_string().trim_end().to_string()),
            Err(help) => help.exit(),
        };
        if let Some(name) = options.names.iter().find(|name| DISK_COSTS.contains(&name.as_str())) {
            return Err(format!("{name} takes no other argument"));
        }
        if options.systems.contains(&System::Baseline) && options.baseline.is_none() {
            return Err("--systems baseline needs --baseline".to_string());
        }
        if options.selects_builds() && !options.measures(System::Baseline) {
            return Err("builds needs --baseline".to_string());
        }
        if options.selects_app() && options.binary.is_some() && options.simulator.is_none() {
            return Err("app with --binary needs --simulator".to_string());
        }
        let is_everyday = |name: &String| everyday_names().any(|other| other == name);
        let has_other_rows = options.names.is_empty() || !options.names.iter().all(is_everyday);
        if has_other_rows && (options.volume.is_selected || !options.settings.is_empty()) {
            return Err("--volume and --set apply only to the rows of everyday".to_string());
        }
        // Both options set the number of pairs, and the later one wins.
        let last = args
            .iter()
            .rfind(|word| *word == "--quick" || word.starts_with("--pairs") || word.starts_with("--rounds"));
        if last.is_some_and(|word| word == "--quick") {
            options.pairs = Some(NonZeroUsize::MIN);
        }
        Ok(options)
    }

    /// The selected paired rows in the order given, each with its number of pairs.
    pub(super) fn rows(&self) -> Vec<(&'static Row, usize)> {
        let find = |name: &str| ROWS.iter().find(|row| row.name == name);
        let mut rows: Vec<&Row> = self.names.iter().filter_map(|name| find(name)).collect();
        if self.names.is_empty() {
            rows.extend(ROWS);
        }
        let mut rows: Vec<(&Row, usize)> = rows.into_iter().map(|row| (row, row.load.pairs())).collect();
        for row in LARGE_BATCH_ROWS.into_iter().filter_map(find) {
            if self.has_name(ALL_WORKLOADS) && rows.iter().all(|(other, _)| other.name != row.name) {
                rows.push((row, GROUP_PAIRS));
            }
        }
        rows.into_iter().map(|(row, pairs)| (row, self.pairs.map_or(pairs, NonZeroUsize::get))).collect()
    }

    /// The selected rows of the comparison, with the changes that the options make.
    pub(super) fn comparison_rows(&self) -> Vec<comparison::rows::Row> {
        let mut rows = Vec::new();
        for mut row in comparison::rows::ROWS.iter().copied() {
            let is_named = [comparison::NAME, TARGETS, row.name].into_iter().any(|name| self.has_name(name));
            if !is_named || self.nodes.is_some_and(|nodes| nodes != row.nodes) {
                continue;
            }
            if !row.traffic.tls && row.traffic.size == 1024 {
                row.traffic.library = self.client.unwrap_or(row.traffic.library);
            }
            let counts = if self.partitions.is_empty() { &[row.partitions] } else { &self.partitions[..] };
            rows.extend(counts.iter().map(|&partitions| comparison::rows::Row { partitions, ..row }));
        }
        rows
    }

    /// The selected rows of the group `everyday`, with the changes that the options make.
    pub(super) fn everyday_rows(&self) -> Vec<everyday::rows::Row> {
        let mut rows = Vec::new();
        for &row in everyday::rows::ROWS {
            let prefix = row.name.split('-').next().unwrap_or_default();
            let is_named = [everyday::NAME, prefix, row.name].into_iter().any(|name| self.has_name(name))
                || (prefix == everyday::rows::BESIDE && self.has_name(TARGETS));
            if !is_named || self.nodes.is_some_and(|nodes| nodes != row.nodes) {
                continue;
            }
            let row = self.client.map_or(row, |library| row.with_client(library));
            let counts = if self.partitions.is_empty() { &[row.partitions] } else { &self.partitions[..] };
            rows.extend(counts.iter().map(|&partitions| row.with_partitions(partitions)));
        }
        rows
    }

    /// The systems of the comparison. Each broker runs in its other mode only on request.
    pub(super) fn compared_systems(&self) -> Vec<System> {
        let is_wanted =
            |it: &System| !matches!(it, System::NoFsync | System::KafkaFsync) || !self.systems.is_empty();
        System::ALL.into_iter().filter(|system| self.measures(*system)).filter(is_wanted).collect()
    }

    /// The cases of the selected workloads that `system` runs.
    pub(super) fn cases(&self, system: System) -> Vec<Case> {
        let mut cases = Vec::new();
        for workload in WORKLOADS.iter().filter(|workload| self.runs(workload, system)) {
            let nodes = match workload.kind {
                Kind::Brokers(count) => vec![count / self.divisor() as usize],
                Kind::ManyPartitions => vec![1],
                Kind::Transactions(_) | Kind::CoordinatorKilled => vec![3],
                _ => self.nodes.map_or(vec![1, 3], |nodes| vec![nodes]),
            };
            for nodes in nodes {
                for partitions in self.partitions_of(workload) {
                    let case = |rate: &u64| Case { workload, nodes, partitions, rate: *rate };
                    cases.extend(workload.rates.iter().map(case));
                }
            }
        }
        cases
    }

    fn runs(&self, workload: &Workload, system: System) -> bool {
        let is_default = system == System::Tidemark
            || (system != System::KafkaFsync && matches!(workload.kind, Kind::Traffic(_)))
            || (system == System::Kafka && workload.kind.has_transactions());
        // Hundreds of JVMs do not fit on one machine.
        let is_possible = !(system.is_kafka() && matches!(workload.kind, Kind::Brokers(_)));
        self.selects(workload)
            && is_possible
            && self.measures(system)
            && (is_default || !self.systems.is_empty())
    }

    fn partitions_of(&self, workload: &Workload) -> Vec<u64> {
        let mut counts = self.partitions.clone();
        if counts.is_empty() {
            counts.extend(workload.partitions);
            if matches!(workload.kind, Kind::Traffic(_)) && !self.selects_all_of(workload) {
                counts.retain(|count| *count <= TARGET_PARTITIONS_MAX);
            }
            let large = counts.iter_mut().filter(|count| **count > TARGET_PARTITIONS_MAX);
            large.for_each(|count| *count /= self.divisor());
        }
        counts.sort_unstable();
        counts.dedup();
        counts
    }

    pub(super) fn selects_security(&self) -> bool {
        self.has_name(SECURITY)
    }

    pub(super) fn selects_registry(&self) -> bool {
        self.has_name(REGISTRY)
    }

    pub(super) fn selects_files(&self) -> bool {
        self.has_name(FILES)
    }

    pub(super) fn selects_console(&self) -> bool {
        self.has_name(CONSOLE)
    }

    pub(super) fn selects_consumer_groups(&self) -> bool {
        self.has_name(CONSUMER_GROUPS)
    }

    pub(super) fn selects_share_groups(&self) -> bool {
        self.has_name(SHARE_GROUPS)
    }

    /// Whether a row of the group `recovery` is selected. They run only if they or the group are named.
    pub(super) fn selects_recovery(&self, row: &str) -> bool {
        self.has_name(recovery::NAME) || self.has_name(row)
    }

    /// Whether a row of the group `log-dirs` is selected. They run only if they or the group are named.
    pub(super) fn selects_log_dirs(&self, row: &str) -> bool {
        self.has_name(log_dirs::NAME) || self.has_name(row)
    }

    /// As [`Options::selects_log_dirs`], for the group `balancer`.
    pub(super) fn selects_balancer(&self, row: &str) -> bool {
        self.has_name(balancer::NAME) || self.has_name(row)
    }

    /// As [`Options::selects_log_dirs`], for the group `tiered`.
    pub(super) fn selects_tiered(&self, row: &str) -> bool {
        self.has_name(tiered::NAME) || self.has_name(row)
    }

    /// The partition count for a row that has only one.
    pub(super) fn partition_count(&self) -> Option<u64> {
        self.partitions.first().copied()
    }

    pub(super) fn publishes_recovery(&self) -> bool {
        let has_default_sizes = self.partitions.is_empty() && self.megabytes.is_none();
        self.publishes_rows()
            && has_default_sizes
            && recovery::ROWS.iter().all(|row| self.selects_recovery(row))
    }

    pub(super) fn selects_app(&self) -> bool {
        self.has_name(APP)
    }

    pub(super) fn selects_builds(&self) -> bool {
        self.has_name(BUILDS)
    }

    /// Whether the selection needs `tidemark-bench`.
    pub(super) fn needs_generator(&self) -> bool {
        let has_other_clients = |name: &String| {
            uses_no_stock_client(name)
                || [CONSUMER_GROUPS, SHARE_GROUPS, tiered::NAME, tiered::DIRECTORY_READ]
                    .contains(&name.as_str())
        };
        self.names.is_empty() || !self.names.iter().all(has_other_clients)
    }

    /// Whether the selection needs neither the load generator nor Apache Kafka.
    pub(super) fn brings_its_own_clients(&self) -> bool {
        !self.names.is_empty() && self.names.iter().all(|name| uses_no_stock_client(name))
    }

    fn has_name(&self, name: &str) -> bool {
        self.names.iter().any(|given| given == name)
    }

    /// Whether the names include a workload, other than through [`TARGETS`].
    fn names_workload(&self, workload: &Workload) -> bool {
        let names = [ALL_WORKLOADS, workload.kind.page().name(), workload.name];
        self.names.is_empty() || names.into_iter().any(|name| self.has_name(name))
    }

    /// Whether all cases of a workload are selected, and not only those that the targets need.
    fn selects_all_of(&self, workload: &Workload) -> bool {
        self.names_workload(workload) && !self.targets_only
    }

    fn selects(&self, workload: &Workload) -> bool {
        let is_in_targets = self.has_name(TARGETS) && workload.kind.page() != Page::Traffic;
        self.selects_all_of(workload)
            || (workload.is_target && (is_in_targets || self.names_workload(workload)))
    }

    /// Whether the names select every row that the targets of a page need.
    fn completes(&self, page: Page) -> bool {
        let mut needed =
            WORKLOADS.iter().filter(|workload| workload.is_target && workload.kind.page() == page);
        needed.all(|workload| self.selects(workload))
    }

    /// The pages for whose targets the names select every row.
    pub(super) fn complete_pages(&self) -> Vec<Page> {
        [Page::Scale, Page::Transactions].into_iter().filter(|page| self.completes(*page)).collect()
    }

    pub(super) fn measures(&self, system: System) -> bool {
        let is_excluded = match system {
            System::Kafka | System::KafkaFsync => self.no_peer,
            System::Baseline => self.baseline.is_none(),
            System::Tidemark | System::NoFsync => false,
        };
        !is_excluded && (self.systems.is_empty() || self.systems.contains(&system))
    }

    pub(super) fn measures_kafka(&self) -> bool {
        System::ALL.into_iter().any(|system| system.is_kafka() && self.measures(system))
    }

    /// The factor by which `--quick` reduces a load.
    pub(super) fn divisor(&self) -> u64 {
        if self.quick { 10 } else { 1 }
    }

    pub(super) fn seconds(&self) -> u64 {
        self.seconds_or(4)
    }

    /// The duration of a run that takes `default` seconds without options.
    pub(super) fn seconds_or(&self, default: u64) -> u64 {
        self.seconds.unwrap_or(if self.quick { 1 } else { default })
    }

    /// Whether results go into the docs, which need the commit of the broker.
    pub(super) fn publishes_rows(&self) -> bool {
        !self.quick && (self.binary.is_none() || self.commit.is_some()) && self.systems.is_empty()
    }

    /// Whether the rows of the comparison are saved for the docs.
    pub(super) fn publishes_comparison(&self) -> bool {
        self.publishes_rows() && !self.no_peer && self.partitions.is_empty() && self.client.is_none()
    }

    /// Whether the everyday rows are fit for the docs.
    pub(super) fn publishes_everyday(&self) -> bool {
        self.publishes_comparison() && self.settings.is_empty() && self.baseline.is_none()
    }

    /// Whether the section for scale is rewritten. It loses all earlier results, so the run must be complete.
    pub(super) fn publishes_scale(&self) -> bool {
        let mut published = WORKLOADS.iter().filter(|workload| workload.kind.is_published());
        let has_default_sizes = self.partitions.is_empty() && self.nodes.is_none();
        self.publishes_rows() && has_default_sizes && published.all(|workload| self.selects(workload))
    }
}

#[cfg(test)]
#[path = "options_test.rs"]
mod tests;
