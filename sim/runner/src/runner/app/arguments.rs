//! The options of `app`, `serve` and `replay`. The doc comments are the text of `--help`.

use clap::{Args, value_parser};
use sim_app::fault::{Fault, Kind, MS_MAX};
use sim_app::plan::Profile;
use sim_app::{ADVICE, FINDINGS, Finding, Ports, Results, Services, Setup, mix, parse_config};
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::PathBuf;

const DISK_MB: u64 = 512;
const OUT: &str = "tidemark-sim-reports";
const INSTANCES: u32 = 2;
const OUTAGE_MS: u64 = 15_000;

#[derive(Clone, Debug, Args)]
pub struct ClusterArguments {
    /// The seed, which decides the faults [default: 0]
    #[arg(long, value_name = "N")]
    pub seed: Option<u64>,
    /// The kinds of fault that a seed draws from: default, none, or names such as lose-response,move-leader
    #[arg(long = "faults", value_name = "LIST", value_delimiter = ',', value_parser = parse_kinds)]
    pub kinds: Vec<String>,
    /// Inject this fault in place of the seed's, such as lose-response@produce:2. Can be repeated
    #[arg(long = "fault", value_name = "KIND@TRIGGER[:N[:MSms]]", conflicts_with = "kinds")]
    pub faults: Vec<Fault>,
    /// Create this topic at the start. Can be repeated
    #[arg(long = "topic", value_name = "NAME[:PARTITIONS]", value_parser = parse_topic)]
    topics: Vec<(String, i32)>,
    /// Set a config of a topic, which is created at the start. Can be repeated
    #[arg(long = "topic-config", value_name = "NAME:KEY=VALUE", value_parser = parse_topic_config)]
    topic_configs: Vec<[String; 3]>,
    /// Set a config of all brokers. Can be repeated
    #[arg(long = "config", value_name = "KEY=VALUE", value_parser = parse_config)]
    configs: Vec<(String, String)>,
    /// The first of five ports: three brokers, the schema registry and the control API [default: free ports]
    #[arg(long, value_parser = value_parser!(u16).range(1..=i64::from(Ports::FIRST_MAX)))]
    port: Option<u16>,
    /// A further port, such as 9092, that leads to a broker that is up
    #[arg(long, value_name = "PORT", value_parser = value_parser!(u16).range(1..))]
    bootstrap_port: Option<u16>,
    /// Require a login with PLAIN or SCRAM, and create this user. Can be repeated
    #[arg(long = "sasl", value_name = "USER:PASSWORD", value_parser = parse_user)]
    users: Vec<(String, String)>,
    /// Require TLS. The certificate of a new CA is in the file KAFKA_SSL_CA_LOCATION
    #[arg(long)]
    pub tls: bool,
    /// Require TLS, with the key and the certificate chain in this PEM file
    #[arg(long, value_name = "FILE", conflicts_with = "tls")]
    pub tls_keystore: Option<PathBuf>,
    /// The size of each broker's disk, which is in memory
    #[arg(long, value_name = "MIB", default_value_t = DISK_MB, value_parser = value_parser!(u64).range(1..))]
    disk_mb: u64,
    /// The directory for the report and the input log of a failed run
    #[arg(long, value_name = "DIR", default_value = OUT)]
    pub out: PathBuf,
    /// Fail a run also for duplicates, for an output of a service that differs from that without faults, or
    /// if it has tested nothing
    #[arg(long)]
    pub strict: bool,
    /// A finding that fails no run, in all topics or in one. FINDING may be `all`. Can be repeated
    #[arg(long = "allow", value_name = "FINDING[:TOPIC]", value_parser = parse_allowed)]
    allowed: Vec<String>,
    /// Also check the brokers' invariants, which is slower
    #[arg(long)]
    invariants: bool,
}

#[derive(Clone, Debug, Args)]
pub struct AppArguments {
    /// The number of runs, each with the next seed [default: 10, or 1 with --seed or --fault]
    #[arg(long, value_name = "N", value_parser = value_parser!(u32).range(1..))]
    pub runs: Option<u32>,
    #[command(flatten)]
    pub cluster: ClusterArguments,
    /// A shell command that keeps running beside COMMAND, and whose instances the faults hit. Can be repeated
    #[arg(long = "service", value_name = "SHELL", conflicts_with_all = ["kill", "pause"])]
    pub services: Vec<String>,
    /// The instances of each service. With 1, no seed adds another [default: 2]
    #[arg(long, value_name = "N", requires = "services", value_parser = value_parser!(u32).range(1..=32))]
    instances: Option<u32>,
    /// A shell command that succeeds once the services are ready [default: they have joined their groups]
    #[arg(long, value_name = "SHELL", requires = "services")]
    pub ready: Option<String>,
    /// The time of the long outages, which should outlast the clients' timeouts
    #[arg(long, value_name = "MS", default_value_t = OUTAGE_MS, value_parser = value_parser!(u64).range(1..=MS_MAX))]
    outage_ms: u64,
    /// The wait for services that have fetched all records to commit them [default: from the run without
    /// faults]
    #[arg(long, value_name = "MS", requires = "services", value_parser = value_parser!(u64).range(1..=MS_MAX))]
    commit_wait_ms: Option<u64>,
    /// With --fault too, compare the services' output with that of two runs without faults
    #[arg(long, requires_all = ["services", "strict"])]
    pub compare: bool,
    /// What the run without faults has shown.
    #[arg(skip)]
    pub profile: Option<Profile>,
    /// What the services have written in two runs without faults.
    #[arg(skip)]
    pub results: Results,
    /// Also kill the command after a fetch or around a commit, and start it again
    #[arg(long, conflicts_with = "faults")]
    pub kill: bool,
    /// Also pause the command until its sessions have expired
    #[arg(long, conflicts_with = "faults")]
    pub pause: bool,
    /// A shell command that runs before COMMAND, without faults
    #[arg(long, value_name = "SHELL")]
    pub setup: Option<String>,
    /// A shell command that runs after COMMAND, without faults
    #[arg(long, value_name = "SHELL")]
    pub check: Option<String>,
    /// Fail a run whose command takes longer [default: 120, for each test that a suite announces]
    #[arg(long, value_name = "SECONDS", value_parser = value_parser!(u32).range(1..))]
    pub timeout: Option<u32>,
    /// Run only this test of a suite, and give it the faults. The command gets it in TIDEMARK_SIM_TEST
    #[arg(long, value_name = "NAME")]
    pub test: Option<String>,
    /// The time for running a failed command again with fewer faults [default: four runs, at least 30]
    #[arg(long, value_name = "SECONDS")]
    pub shrink_seconds: Option<u32>,
    /// Do not run a failed command again
    #[arg(long)]
    pub no_shrink: bool,
    /// Run the remaining seeds after a failure
    #[arg(long)]
    pub keep_going: bool,
    /// Write the result of each run to this file, with its findings, its report and the command that repeats
    /// it
    #[arg(long, value_name = "FILE")]
    pub junit_xml: Option<PathBuf>,
    /// The test and its arguments. It gets KAFKA_BOOTSTRAP_SERVERS and SCHEMA_REGISTRY_URL
    #[arg(required = true, trailing_var_arg = true)]
    pub command: Vec<OsString>,
}

#[derive(Debug, Args)]
pub struct ServeArguments {
    #[command(flatten)]
    pub cluster: ClusterArguments,
    /// Print the addresses as one line of JSON
    #[arg(long)]
    pub json: bool,
    /// Also stop at the end of stdin, so that the cluster does not outlive the test that started it
    #[arg(long)]
    pub until_stdin_closes: bool,
    /// Keep an input log, and write a report if the run fails
    #[arg(long)]
    pub record: bool,
    /// At the end, write the failure, the findings and the faults to this file, as JSON
    #[arg(long, value_name = "FILE")]
    pub result: Option<PathBuf>,
}

#[derive(Debug, Args)]
pub struct ReplayArguments {
    /// The input log of a failed run
    pub file: PathBuf,
    /// The report to write [default: FILE with the extension .html]
    #[arg(long, value_name = "FILE")]
    pub out: Option<PathBuf>,
}

fn parse_kinds(name: &str) -> Result<String, String> {
    mix::kinds(name).map(|_| name.to_owned())
}

fn parse_topic(text: &str) -> Result<(String, i32), String> {
    let (name, partitions) = text.split_once(':').unwrap_or((text, "1"));
    let partitions = partitions.parse().ok().filter(|count| *count > 0);
    Ok((name.into(), partitions.ok_or("expected NAME or NAME:PARTITIONS, with 1 or more partitions")?))
}

fn parse_topic_config(text: &str) -> Result<[String; 3], String> {
    let parts = text.split_once(':').and_then(|(topic, config)| Some((topic, config.split_once('=')?)));
    let (topic, (key, value)) =
        parts.ok_or("expected NAME:KEY=VALUE, such as users:cleanup.policy=compact")?;
    Ok([topic, key, value].map(String::from))
}

fn parse_user(text: &str) -> Result<(String, String), String> {
    let parts = text.split_once(':').filter(|(name, password)| !name.is_empty() && !password.is_empty());
    let (name, password) =
        parts.filter(|_| !text.contains(char::is_control)).ok_or("expected USER:PASSWORD")?;
    Ok((name.into(), password.into()))
}

fn parse_allowed(text: &str) -> Result<String, String> {
    match text.split(':').next().unwrap_or_default() {
        name if name == "all" || FINDINGS.contains(&name) || ADVICE.contains(&name) => Ok(text.into()),
        name => Err(format!("unknown finding {name:?}; expected one of {}, all", FINDINGS.join(", "))),
    }
}

impl ClusterArguments {
    pub fn allows(&self, finding: &Finding) -> bool {
        self.allowed.iter().any(|allowed| {
            let (name, topic) =
                allowed.split_once(':').map_or((&**allowed, None), |(name, it)| (name, Some(it)));
            (name == "all" || name == finding.name) && (topic.is_none() || topic == finding.topic.as_deref())
        })
    }

    /// Whether the finding fails the run.
    pub fn rejects(&self, finding: &Finding) -> bool {
        (self.strict || finding.is_fatal()) && !self.allows(finding)
    }

    /// The kinds that a seed draws from. `default` stands for a missing `--faults`.
    pub fn drawn_kinds(&self, default: &str) -> Vec<Kind> {
        let names = self.kinds.iter().map(String::as_str).chain(self.kinds.is_empty().then_some(default));
        names.flat_map(mix::kinds).flatten().filter(|_| self.faults.is_empty()).collect()
    }

    /// The kinds that `--faults` has by their own names.
    pub fn named_kinds(&self) -> impl Iterator<Item = Kind> {
        self.kinds.iter().filter(|name| *name != "default").flat_map(|name| mix::kinds(name)).flatten()
    }

    /// `draw` gives the faults of a seed.
    pub fn setup(&self, draw: impl FnOnce(u64) -> Vec<Fault>) -> Setup {
        let (seed, mut topic_configs) = (self.seed.unwrap_or(0), BTreeMap::<_, BTreeMap<_, _>>::new());
        for [topic, key, value] in self.topic_configs.clone() {
            topic_configs.entry(topic).or_default().insert(key, value);
        }
        Setup {
            seed,
            faults: if self.faults.is_empty() { draw(seed) } else { self.faults.clone() },
            topics: topic_configs.keys().map(|name| (name.clone(), 1)).chain(self.topics.clone()).collect(),
            topic_configs,
            configs: self.configs.iter().cloned().collect(),
            disk_mb: self.disk_mb,
            checks_invariants: self.invariants,
            users: self.users.clone(),
            ports: Ports {
                bootstrap: self.bootstrap_port,
                ..self.port.map(Ports::starting_at).unwrap_or_default()
            },
            ..Setup::default()
        }
    }
}

impl AppArguments {
    pub fn all_instances(&self) -> u32 {
        self.services.len() as u32 * self.instances.unwrap_or(INSTANCES)
    }

    /// The kinds that a seed draws from.
    pub fn drawn_kinds(&self) -> Vec<Kind> {
        let mut kinds = self.cluster.drawn_kinds("default");
        kinds.retain(|kind| match kind {
            Kind::AddInstance if self.instances == Some(1) => {
                self.cluster.named_kinds().any(|it| it == *kind)
            }
            _ => !kind.needs_service() || !self.services.is_empty(),
        });
        kinds.extend(
            [self.kill.then_some(Kind::KillApp), self.pause.then_some(Kind::PauseApp)].iter().flatten(),
        );
        kinds
    }

    pub fn cluster_setup(&self) -> Setup {
        let (profile, kinds) = (self.profile.clone().unwrap_or_default(), self.drawn_kinds());
        let (programs, commit_wait_ms) =
            (self.services.len() as u32, self.commit_wait_ms.or(profile.commit_wait_ms));
        let progress = if kinds.is_empty() { BTreeMap::new() } else { profile.progress.clone() };
        let mut setup = Setup {
            has_command: true,
            services: Services { programs, instances: self.all_instances(), commit_wait_ms },
            usual: Profile {
                tests: BTreeMap::new(),
                progress,
                results: self.results.clone(),
                ..profile.clone()
            },
            ..self.cluster.setup(|seed| profile.draw(seed, &kinds, self.outage_ms))
        };
        setup.test_faults = match &self.test {
            Some(name) if kinds.is_empty() => [(name.clone(), setup.faults.clone())].into(),
            _ => profile.draw_for_tests(setup.seed, &kinds, self.outage_ms),
        };
        if !setup.test_faults.is_empty() {
            setup.faults.clear();
        }
        setup
    }

    /// The same run with exactly these faults.
    pub fn with_faults(&self, faults: &[Fault]) -> AppArguments {
        let kinds = Vec::from_iter(faults.is_empty().then(|| "none".into()));
        let cluster = ClusterArguments { kinds, faults: faults.into(), ..self.cluster.clone() };
        AppArguments { cluster, kill: false, pause: false, ..self.clone() }
    }

    /// The arguments that repeat one run.
    pub fn words(&self) -> Vec<String> {
        let (it, mut words) = (&self.cluster, vec!["app".to_owned()]);
        let mut add = |name: &str, value: Option<String>| {
            words.extend(value.into_iter().flat_map(|value| [format!("--{name}"), value]));
        };
        add("seed", Some(it.seed.unwrap_or(0).to_string()));
        add("faults", (!it.kinds.is_empty()).then(|| it.kinds.join(",")));
        it.faults.iter().for_each(|fault| add("fault", Some(fault.to_string())));
        it.topics.iter().for_each(|(name, partitions)| add("topic", Some(format!("{name}:{partitions}"))));
        it.configs.iter().for_each(|(key, value)| add("config", Some(format!("{key}={value}"))));
        for [topic, key, value] in &it.topic_configs {
            add("topic-config", Some(format!("{topic}:{key}={value}")));
        }
        it.allowed.iter().for_each(|finding| add("allow", Some(finding.clone())));
        self.services.iter().for_each(|line| add("service", Some(line.clone())));
        add("instances", self.instances.map(|count| count.to_string()));
        add("commit-wait-ms", self.commit_wait_ms.map(|ms| ms.to_string()));
        add("ready", self.ready.clone());
        add("outage-ms", (self.outage_ms != OUTAGE_MS).then(|| self.outage_ms.to_string()));
        add("port", it.port.map(|port| port.to_string()));
        add("disk-mb", (it.disk_mb != DISK_MB).then(|| it.disk_mb.to_string()));
        add("out", (it.out.as_os_str() != OUT).then(|| it.out.display().to_string()));
        add("bootstrap-port", it.bootstrap_port.map(|port| port.to_string()));
        it.users.iter().for_each(|(name, password)| add("sasl", Some(format!("{name}:{password}"))));
        add("tls-keystore", it.tls_keystore.as_ref().map(|path| path.display().to_string()));
        add("timeout", self.timeout.map(|seconds| seconds.to_string()));
        add("test", self.test.clone());
        add("setup", self.setup.clone());
        add("check", self.check.clone());
        let flags = [
            (self.kill, "--kill"),
            (self.pause, "--pause"),
            (it.tls, "--tls"),
            (it.strict, "--strict"),
            (!self.results.is_empty() && !it.faults.is_empty(), "--compare"),
            (it.invariants, "--invariants"),
            (true, "--"),
        ];
        words.extend(flags.into_iter().filter(|(is_set, _)| *is_set).map(|(_, flag)| flag.into()));
        words.extend(self.command.iter().map(|word| word.to_string_lossy().into_owned()));
        words
    }
}

/// A call of this program, for a shell.
pub fn command_line(words: &[String]) -> String {
    let own = PathBuf::from(std::env::args_os().next().unwrap_or_default());
    let path = std::env::var_os("PATH").unwrap_or_default();
    let is_on_path = std::env::split_paths(&path).any(|dir| own.parent() == Some(&dir));
    let program = own.file_name().filter(|_| is_on_path).unwrap_or(own.as_os_str()).to_string_lossy();
    Vec::from_iter([&*program].into_iter().chain(words.iter().map(String::as_str)).map(quoted)).join(" ")
}

fn quoted(word: &str) -> String {
    match !word.is_empty() && word.chars().all(|c| c.is_ascii_alphanumeric() || "+,-./:=@_".contains(c)) {
        true => word.into(),
        false => format!("'{}'", word.replace('\'', r"'\''")),
    }
}

#[cfg(test)]
#[path = "arguments_test.rs"]
mod tests;
