//! The administrators. Unlike the auditors, they have no topics of their own: they change, read and describe
//! the topics, groups and quotas of all other clients, and the coordinators' internal topics.

mod appends;
mod balancing;
mod clients;
mod cluster;
mod deletions;
mod filters;
mod groups;
mod moves;
mod offset_member;
mod offset_writer;
mod quotas;
mod racks;
mod searches;
mod share_reader;
mod targets;
pub(crate) mod tiers;
mod topics;

pub(crate) use balancing::configure_balancer;
pub(crate) use cluster::unregister;
pub(super) use groups::describe_group;
pub(crate) use moves::{remove_move_limits, unfinished_move};
pub(crate) use racks::check_racks;
pub(crate) use targets::Targets;

use super::{Client, Session};
use crate::workload::{self, ClientContext, QuietPeriod, reassigner, record_deleter};
use appends::Appender;
use offset_writer::OffsetWriter;
use runtime::Runtime;
use sim_checkers::checkers::Rule;
use sim_checkers::checkers::admin::Observed;
use sim_checkers::checkers::admin::admin_responses::OPERATIONS;
use sim_checkers::checkers::audits::Observation;
use sim_runtime::runtime::SimRuntime;
use sim_scenario::scenario::security::ADMIN;
use sim_scenario::scenario::{AdminTask, ClientSpec};
use std::fmt::Debug;
use std::sync::Arc;

/// Percentage of reassignment requests that cancel one.
const CANCELS_PERCENT: u32 = 15;
/// The producer numbers of the records in added partitions, in a quiet period and in the check of racks.
const ADDED_PRODUCER: u32 = 9_000;
const QUIET_PRODUCER: u32 = 9_001;
const RACKS_PRODUCER: u32 = 9_002;

/// The main function of the administrators' machine, which also rolls the segments in a quiet period.
pub(crate) async fn run_all(
    specs: Vec<ClientSpec>,
    context: ClientContext,
    runtime: SimRuntime,
    quiet: QuietPeriod,
) {
    let clients = specs.into_iter().map(|spec| workload::run(spec, context.clone(), runtime.clone(), quiet));
    let tasks: Vec<_> = clients.map(|client| runtime.spawn("administrator", client)).collect();
    if quiet.from < quiet.until {
        let roller = Client::of_harness("admin.roll.segments", context.clone(), runtime);
        appends::roll_segments(roller, &context.targets, quiet).await;
    }
    for task in tasks {
        // A task is aborted only when this machine is going down.
        let _ = task.await;
    }
}

pub(crate) async fn run(client: Client, task: AdminTask) {
    // A group can be deleted only while its members are away.
    let quiet = if task == AdminTask::DeleteOffsets { QuietPeriod::default() } else { client.quiet };
    let mut client = Client { user: ADMIN, quiet, ..client };
    let targets = client.context.targets.clone();
    if task == AdminTask::CommitOffsets {
        return OffsetWriter::run(client, &targets).await;
    }
    let mut appender = Appender::new(ADDED_PRODUCER);
    while !client.over() {
        client.next_operation().await;
        operate(&mut client, task, &targets, &mut appender).await;
    }
}

/// Performs one operation through a random broker.
async fn operate(
    client: &mut Client,
    task: AdminTask,
    targets: &Targets,
    appender: &mut Appender,
) -> Option<()> {
    let session = &mut Session::open(client).await?;
    client.context.topics = Arc::new(targets.topics_for(task, &session.refresh(client).await.ok()?));
    match task {
        AdminTask::AddPartitions => topics::add_partitions(client, session, appender).await,
        AdminTask::DeleteRecords => record_deleter::delete(client, session).await,
        AdminTask::Reassign => reassigner::operate(client, session, CANCELS_PERCENT).await.then_some(()),
        AdminTask::AlterConfigs => topics::alter_configs(client, session).await,
        AdminTask::ElectLeaders => topics::elect_leader(client, session).await,
        AdminTask::DeleteOffsets => deletions::delete(client, targets).await,
        AdminTask::AlterQuotas => quotas::alter(client, session, targets).await,
        AdminTask::ShareReads => share_reader::read(client, session).await,
        AdminTask::MoveReplicas => moves::operate(client, session).await,
        AdminTask::Balance => balancing::operate(client, session).await,
        AdminTask::Tier => tiers::operate(client, session, targets).await,
        AdminTask::CommitOffsets => unreachable!("the task has its own loop"),
        AdminTask::Describe => {
            if let Some(group) = client.stream.pick(&targets.heartbeat_groups) {
                describe_group(client, *group).await;
            }
            describe(client, session).await;
            searches::search(client, session).await;
            filters::query(client, session).await;
            clients::push_and_query(client, session).await
        }
    }
}

/// Sends one of the requests that change nothing.
async fn describe(client: &mut Client, session: &mut Session) -> Option<()> {
    weighted!(client.stream, {
        1 => cluster::describe_brokers(client, session).await,
        1 => cluster::query_controller(client).await,
        1 => cluster::list_config_resources(client, session).await,
        1 => cluster::name_unknown_resources(client, session).await,
        1 => groups::list(client, session).await,
        1 => topics::metadata(client, session).await,
        2 => topics::describe_partitions(client, session).await,
        2 => racks::fetch_from_any_rack(client, session).await,
        // A separate row, so that saved scenarios keep their requests.
        1 => cluster::query_controller(client).await,
    })
}

impl Client {
    fn report_admin(&self, observed: Observed) {
        self.observed(self.true_now(), Observation::Admin(observed));
    }

    /// Reports whether a response follows a rule of I120.
    fn verify(&self, rule: Rule, holds: bool, difference: impl FnOnce() -> String) {
        self.report_admin(Observed::Compared(rule, (!holds).then(difference)));
    }

    pub(in crate::workload) fn compare<T: PartialEq + Debug>(
        &self,
        rule: Rule,
        what: &str,
        found: T,
        expected: T,
    ) {
        self.verify(rule, found == expected, || format!("{what}: {found:?} instead of {expected:?}"));
    }

    /// An administrator may do everything, so its bit field is never empty.
    fn verify_operations(&self, api: &str, were_requested: bool, operations: i32) {
        let holds = if were_requested { operations > 0 } else { operations == i32::MIN };
        self.verify(OPERATIONS, holds, || {
            format!("{api} returned the authorized operations {operations}; requested: {were_requested}")
        });
    }

    fn random_flag(&mut self) -> bool {
        self.stream.chance(500_000)
    }

    fn random_subset<T>(&mut self, items: impl IntoIterator<Item = T>) -> Vec<T> {
        items.into_iter().filter(|_| self.random_flag()).collect()
    }
}
