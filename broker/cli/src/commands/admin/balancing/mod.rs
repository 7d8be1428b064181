//! `tidemark cluster balance`, `decommission` and `maintenance`.
//!
//! Each previews the balancer's own plan. With `--execute` it stores a request in the cluster's configs, and
//! then only watches. The active controller does the work, so it continues after Ctrl-C.

pub mod balance;
pub mod decommission;
mod follow;
pub mod maintenance;
mod preview;

use crate::exit::Exit;
use crate::output::eprintln_escaped;
use balancer::{NO_BALANCER, State};
use clap::Args;
use client::admin::{Admin, BalanceView};

/// What to do instead of a preview.
#[derive(Clone, Copy, Debug, Args)]
pub struct Action {
    /// Begin, and show the progress. Without this option, the command changes nothing.
    #[arg(long)]
    execute: bool,
    /// Withdraw the request.
    #[arg(long, conflicts_with = "execute", visible_alias = "end")]
    cancel: bool,
    /// Return once the cluster has the request.
    #[arg(long)]
    no_wait: bool,
}

/// The view for a command that needs the controller's balancer.
async fn view_with_balancer(admin: &mut Admin) -> Result<BalanceView, Exit> {
    if lacks_balancer(admin).await {
        return Err(Exit::Client(NO_BALANCER.to_owned()));
    }
    Ok(admin.balance_view().await?)
}

/// False if that is unknown. A preview needs fewer rights than this check, and a request fails by itself.
async fn lacks_balancer(admin: &mut Admin) -> bool {
    admin.connect_to_balancer().await == Ok(false)
}

/// The operators' requests, for a command that also works without them.
pub(super) async fn requests_or_warn(admin: &mut Admin) -> State {
    admin.balancer_state().await.unwrap_or_else(|error| {
        eprintln_escaped!(
            "cannot check for decommissioned brokers, which needs DescribeConfigs on the cluster: {error}"
        );
        State::default()
    })
}

fn check_brokers(view: &BalanceView, ids: &[i32]) -> Result<(), Exit> {
    match ids.iter().find(|id| view.cluster.broker(**id).is_none()) {
        Some(id) => Err(Exit::Client(format!("broker {id} is not registered and has no replicas"))),
        None => Ok(()),
    }
}

/// An obstacle if the checks could not see all partitions.
fn hidden_topics(view: &BalanceView) -> Option<String> {
    let topics = super::report::count(view.hidden_topics, "topic");
    (view.hidden_topics > 0)
        .then(|| format!("{topics} cannot be checked without Describe and DescribeConfigs on them"))
}

/// The error for a request that these obstacles prevent.
fn refusal(what: &str, obstacles: &[String]) -> Exit {
    let more = match obstacles.len() {
        0 | 1 => String::new(),
        all => format!(" (and {} more, which the preview lists)", all - 1),
    };
    Exit::Client(format!("{what}: {}{more}. Nothing was changed; --force overrides this check", obstacles[0]))
}
