//! `tidemark acls`: the most common operations of kafka-acls.

mod rules;

use super::report::{Output, Report};
use crate::arguments::Arguments;
use crate::commands::bootstrap::{self, Bootstrap, Target};
use crate::exit::Exit;
use clap::{Args, Subcommand};
use client::admin::{AclFilter, AdminError};
use model::security::{AclBinding, CLUSTER_NAME, ResourceType};
use rules::{Rules, parse_principal};
use runtime_tokio::TokioRuntime;
use serde_json::json;

/// Options of `tidemark acls`.
#[derive(Debug, Args)]
pub struct Acls {
    /// The subcommand to run. Defaults to `list`.
    #[command(subcommand)]
    pub command: Option<Command>,

    #[command(flatten)]
    pub bootstrap: Bootstrap,

    #[command(flatten)]
    pub output: Output,
}

/// The subcommands of `tidemark acls`.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// List ACLs. With a resource, list those that apply to it, also by prefix or wildcard.
    List(Filter),
    /// Add ACLs, for example: tidemark acls add alice --producer --topic orders
    Add(Rules),
    /// Remove the ACLs that `add` with the same options adds.
    Remove(Rules),
}

/// Options of `tidemark acls list`.
#[derive(Debug, Args)]
pub struct Filter {
    /// List only the ACLs that name this user or principal.
    #[arg(value_parser = parse_principal)]
    pub principal: Option<String>,
    /// A topic.
    #[arg(long, value_name = "NAME", group = "resource")]
    pub topic: Option<String>,
    /// A consumer group.
    #[arg(long, value_name = "NAME", group = "resource")]
    pub group: Option<String>,
    /// A transactional ID.
    #[arg(long, value_name = "ID", group = "resource")]
    pub transactional_id: Option<String>,
    /// The cluster.
    #[arg(long, group = "resource")]
    pub cluster: bool,
}

/// Runs the subcommand.
pub fn run(arguments: &Arguments, options: &Acls) -> Result<(), Exit> {
    bootstrap::reject_settings(arguments)?;
    let bindings = match &options.command {
        Some(Command::Add(rules)) => rules.check_can_match().and_then(|()| rules.bindings()),
        Some(Command::Remove(rules)) => rules.bindings(),
        None | Some(Command::List(_)) => Ok(Vec::new()),
    };
    let bindings = bindings.map_err(Exit::Usage)?;
    options.bootstrap.run(arguments, "tidemark-acls", |rt, target| acls(rt, target, options, &bindings))
}

async fn acls(rt: TokioRuntime, target: Target, options: &Acls, bindings: &[AclBinding]) -> Result<(), Exit> {
    let mut admin = target.connect(&rt).await?;
    let failed = |error: AdminError| bootstrap::admin_error(&error);
    let report = match &options.command {
        None => report("", &admin.acls(&AclFilter::default()).await.map_err(failed)?),
        Some(Command::List(filter)) => report("", &admin.acls(&filter.to_request()).await.map_err(failed)?),
        Some(Command::Add(_)) => {
            let creating = admin.create_acls(bindings);
            bootstrap::with_progress(&rt, bootstrap::waiting_for_controller, creating)
                .await
                .map_err(failed)?;
            report("added ", bindings)
        }
        Some(Command::Remove(_)) => {
            let deleting = admin.delete_acls(bindings);
            let deleted = bootstrap::with_progress(&rt, bootstrap::waiting_for_controller, deleting)
                .await
                .map_err(failed)?;
            if deleted.is_empty() {
                return Err(Exit::Client(
                    "no ACL matches these options exactly: list ACLs with `tidemark acls`".to_owned(),
                ));
            }
            report("removed ", &deleted)
        }
    };
    options.output.print(report)
}

fn report(verb: &str, bindings: &[AclBinding]) -> Report {
    let objects = bindings.iter().map(|acl| {
        json!({
            "permission": acl.permission.to_string(), "principal": acl.principal, "host": acl.host,
            "operation": acl.operation.to_string(), "resource_type": acl.resource_type.to_string(),
            "pattern_type": acl.pattern_type.to_string(), "resource_name": acl.resource_name,
        })
    });
    Report::lines(bindings.iter().map(|binding| format!("{verb}{binding}")), objects.collect())
}

impl Filter {
    fn to_request(&self) -> AclFilter {
        let resources = [
            (ResourceType::Topic, self.topic.clone()),
            (ResourceType::Group, self.group.clone()),
            (ResourceType::TransactionalId, self.transactional_id.clone()),
            (ResourceType::Cluster, self.cluster.then(|| CLUSTER_NAME.to_owned())),
        ];
        let resource = resources.into_iter().find_map(|(resource_type, name)| Some((resource_type, name?)));
        AclFilter { resource, principal: self.principal.clone() }
    }
}
