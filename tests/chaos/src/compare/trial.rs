//! Runs one fault on one cluster, with new topics, groups and client processes.
//!
//! ```text
//! place the replicas ─▶ warm up ─▶ fault ─▶ all in sync ─▶ clients recover ─▶ drain ─▶ read the logs
//!                                └──────────── stalls are measured ─────────┘
//! ```

use super::admin::Admin;
use super::analysis::{Measurement, Observed, Timeline, measure};
use super::cluster::Cluster;
use super::faults::{Fault, Injector, Roles};
use super::load::{Library, Load, Programs};
use crate::interrupt::Interrupt;
use crate::tools::path_error;
use launcher::Kafka;
use std::path::Path;
use std::time::Duration;

/// Timeout for all clients to start, join their groups and read a record.
const START_TIMEOUT: Duration = Duration::from_secs(120);

/// The time under load before the fault. Every consumer commits an offset in it.
const WARM_UP: Duration = Duration::from_secs(6);

/// The time under load after all replicas are in sync again.
const COOL_DOWN: Duration = Duration::from_secs(2);

/// Timeout for the clients to recover. It exceeds the longest default session of a consumer, 45 s.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(50);

/// Timeout for the responses to the last records.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(10);

/// The time for the high watermark to pass the last record that was acknowledged with acks=1.
const REPLICATION_TIME: Duration = Duration::from_secs(1);

/// How often a trial begins before it fails because the roles of the nodes keep changing.
const ATTEMPTS: usize = 3;

/// What all trials share.
pub struct Context<'a> {
    pub programs: &'a Programs,
    /// The source of the Java client.
    pub kafka: &'a Kafka,
    pub interrupt: &'a Interrupt,
}

/// The result of one client in one trial.
#[derive(Clone, Debug)]
pub struct ClientResult {
    pub library: Library,
    pub version: String,
    pub measurement: Measurement,
}

/// Runs the trial. `files` receives the clients' events and stderr, the logs as they were read, and the
/// times of the fault.
pub fn run(
    cluster: &mut Cluster,
    fault: Fault,
    files: &Path,
    context: &Context,
) -> Result<Vec<ClientResult>, String> {
    std::fs::create_dir_all(files).map_err(|why| path_error(files, why))?;
    let admin =
        Admin { program: &context.programs.go_program, bootstrap: cluster.addresses(&cluster.brokers()) };
    let interrupt = context.interrupt;
    let (roles, topics, mut load) = warm_up(cluster, &admin, fault, files, context)?;

    let mut timeline = Timeline { start: load.now(), ..Timeline::default() };
    Injector {
        cluster,
        admin: &admin,
        load: &load,
        roles,
        topics: &topics,
        interrupt,
        timeline: &mut timeline,
    }
    .inject(fault)?;
    timeline.healed = load.now();
    let cooled = timeline.healed + COOL_DOWN;
    wait_for(&mut load, RECOVERY_TIMEOUT, interrupt, |observed| observed.has_recovered_or_stopped(cooled))?;
    timeline.end = load.set_sending(false);
    wait_for(&mut load, DRAIN_TIMEOUT, interrupt, Observed::is_drained)?;
    let observations = load.finish();
    interrupt.pause(REPLICATION_TIME);

    let save = |name: String, text: String| {
        std::fs::write(files.join(&name), text).map_err(|why| path_error(&files.join(name), why))
    };
    save("timeline.txt".to_string(), format!("{roles:?}\n{timeline:#?}\n"))?;
    let mut results = Vec::new();
    for ((library, topic), observed) in Library::ALL.into_iter().zip(&topics).zip(observations) {
        let log = admin.read(topic)?;
        save(format!("{library}.log"), log.iter().map(|number| format!("{number}\n")).collect())?;
        let measurement = measure(&observed, &log, &timeline).map_err(|why| format!("{topic}: {why}"))?;
        results.push(ClientResult { library, version: observed.version.unwrap_or_default(), measurement });
    }
    Ok(results)
}

/// Creates the topics and runs the clients until the fault can begin. Starts again if the leader or the
/// active controller has changed by then, as it can on a busy machine.
fn warm_up(
    cluster: &Cluster,
    admin: &Admin,
    fault: Fault,
    files: &Path,
    context: &Context,
) -> Result<(Roles, Vec<String>, Load), String> {
    for attempt in 1..=ATTEMPTS {
        admin.wait_until_in_sync(&[])?;
        admin.balance()?;
        let roles = Roles::new(cluster.brokers(), admin.controller()?);
        let topics = Library::ALL.map(|library| format!("{fault}-{attempt}-{library}")).to_vec();
        admin.create(&roles.replicas, &topics)?;
        let groups = admin.groups(roles.coordinator(), &topics)?;
        // Some clients prefer the first address, so the order follows the roles too.
        let bootstrap = cluster.addresses(&roles.replicas);
        let mut load = Load::new();
        for ((library, topic), group) in Library::ALL.into_iter().zip(&topics).zip(&groups) {
            let mut command = context.programs.command(library, context.kafka);
            load.start(library, command.args([&bootstrap, topic, group]), files)?;
        }
        let late = wait_for(&mut load, START_TIMEOUT, context.interrupt, Observed::has_read)?;
        if !late.is_empty() {
            return Err(format!("{late:?} read no record before the fault; see {}", files.display()));
        }
        context.interrupt.pause(WARM_UP);
        context.interrupt.check()?;
        let leads_all = admin.leaders(&topics)?.iter().all(|leader| *leader == roles.leader());
        if leads_all && admin.controller()? == roles.controller {
            return Ok((roles, topics, load));
        }
        println!("  the leader or the active controller changed before the fault");
    }
    Err(format!("the roles of the nodes changed without a fault in {ATTEMPTS} attempts"))
}

/// Waits until all clients satisfy the condition, and returns those that do not after the timeout.
fn wait_for(
    load: &mut Load,
    timeout: Duration,
    interrupt: &Interrupt,
    condition: impl Fn(&Observed) -> bool,
) -> Result<Vec<Library>, String> {
    let deadline = load.now() + timeout;
    loop {
        let lacking = load.lacking(&condition)?;
        if lacking.is_empty() || load.now() > deadline {
            return Ok(lacking);
        }
        interrupt.pause(Duration::from_millis(100));
        interrupt.check()?;
    }
}
