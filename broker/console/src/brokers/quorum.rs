//! The controller quorum: the active controller, and how far each node has replicated the metadata log.

use crate::partial;
use crate::prelude::*;
use client::admin::{Feature, QuorumDescription, QuorumReplica};

#[derive(Template)]
#[template(path = "brokers/quorum.html")]
struct Quorum {
    /// `None` if no active controller has responded.
    quorum: Option<QuorumDescription>,
    rows: Vec<Row>,
    features: Vec<Feature>,
    pager: Pager,
}

struct Row {
    id: i32,
    role: &'static str,
    is_lagging: bool,
    log_end_offset: Option<i64>,
    /// The number of offsets by which its log ends before the leader's.
    lag: Option<i64>,
    /// The time since its last fetch, and since it last had the leader's whole log.
    fetched_ms: Option<i64>,
    caught_up_ms: Option<i64>,
}

pub(super) async fn show(cx: Context, paging: Paging) -> Result<Page> {
    let mut admin = partial::admin(&cx).await?;
    let quorum = match partial::in_time(&cx, admin.quorum()).await {
        Some(Err(error)) if error.is_denied() => return Err(error.into()),
        result => result.and_then(Result::ok),
    };
    let (rows, pager) = paging.cut(quorum.as_ref().map(rows).unwrap_or_default());
    let (state, tone) = match quorum.as_ref().map(QuorumDescription::lagging_voters) {
        None => ("No active controller", "bad"),
        Some(lagging) if lagging.is_empty() => ("Healthy", "ok"),
        Some(_) => ("Degraded", "warn"),
    };
    let content = Quorum { quorum, rows, features: admin.features().await?, pager };
    Ok(Page::new("Quorum", &content).badge(state, tone).live())
}

fn rows(quorum: &QuorumDescription) -> Vec<Row> {
    let lagging = quorum.lagging_voters();
    let leader = quorum.voters.iter().find(|voter| Some(voter.id) == quorum.leader);
    // The leader reports its own time as that of its last fetch.
    let age = |ms: Option<i64>| Some((leader?.last_fetch_ms? - ms?).max(0));
    let row = |replica: &QuorumReplica, role| {
        let log_end_offset = Some(replica.log_end_offset).filter(|offset| *offset >= 0);
        Row {
            id: replica.id,
            role: if Some(replica.id) == quorum.leader { "Active controller" } else { role },
            is_lagging: lagging.contains(&replica.id),
            log_end_offset,
            lag: leader.zip(log_end_offset).map(|(leader, end)| (leader.log_end_offset - end).max(0)),
            fetched_ms: age(replica.last_fetch_ms),
            caught_up_ms: age(replica.last_caught_up_ms),
        }
    };
    let voters = quorum.voters.iter().map(|voter| row(voter, "Voter"));
    voters.chain(quorum.observers.iter().map(|observer| row(observer, "Observer"))).collect()
}
