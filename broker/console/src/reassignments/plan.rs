//! Plans a reassignment and starts it. The preview changes nothing, and exactly the previewed plan starts.

use super::plan_form::{self, Goal, Move, PlanForm};
use super::progress::end_throttle_after;
use super::{LIST, PLAN};
use crate::partial;
use crate::prelude::*;
use client::admin::{
    Admin, AdminError, Assignment, PlanFacts, TopicDescription, TopicPartition, assignment_of,
};
use futures_util::future::join;
use model::CollectByInsert;
use std::collections::BTreeMap;

/// The maximum number of partitions that one plan moves. It keeps the form below the limit of a request body.
const MOVES_MAX: usize = 10_000;
const MIB: f64 = 1024.0 * 1024.0;

#[derive(Template)]
#[template(path = "reassignments/plan.html")]
struct Plan<'a> {
    form: &'a PlanForm,
    /// The value of the form's `goal`.
    goal: &'static str,
    preview: Option<Preview>,
}

struct Preview {
    /// Each move with the bytes that it copies, if they are known.
    rows: Vec<(Move, Option<u64>)>,
    pager: Pager,
    bytes: u64,
    /// The move that leaves its partition with fewer replicas, as the numbers before and after it.
    fewer: Option<(usize, usize)>,
    /// The number of further partitions that the goal needs, beyond [`MOVES_MAX`].
    postponed: usize,
    /// All moves, also those on other pages.
    moves: String,
}

#[derive(Deserialize)]
pub(super) struct Previewed {
    moves: String,
    /// In MiB per second, or empty for none.
    #[serde(default)]
    throttle: String,
    /// Set if the user has accepted fewer replicas.
    fewer: Option<String>,
}

const GOALS: [(Goal, &str, &str); 4] = [
    (Goal::Balance, "balance", "Balance"),
    (Goal::Add, "add", "Fill new brokers"),
    (Goal::Drain, "drain", "Drain brokers"),
    (Goal::Move, "move", "Move one partition"),
];

pub(super) async fn preview(cx: Context, paging: Paging, Query(form): Query<PlanForm>) -> Page {
    let page = |preview| {
        let goal = GOALS.iter().find(|(goal, ..)| *goal == form.goal).map_or("", |(_, name, _)| name);
        let page = Page::new("Plan a reassignment", &Plan { form: &form, goal, preview });
        GOALS.iter().fold(page.crumb("Reassignments", LIST), |page, (goal, name, label)| {
            page.tab(label, url::with_query(PLAN, &[("goal", name)]), *goal == form.goal)
        })
    };
    if !form.preview {
        return page(None);
    }
    match plan(&cx, &form, &paging).await {
        Ok(preview) => page(Some(preview)),
        Err(error) => page(None).rejected(error),
    }
}

async fn plan(cx: &Context, form: &PlanForm, paging: &Paging) -> Result<Preview> {
    let (mut admin, mut other) = (partial::admin(cx).await?, partial::admin(cx).await?);
    let facts = partial::optional(cx, async { Ok::<_, AdminError>(other.plan_facts().await) });
    let (current, facts) = join(settled_assignment(&mut admin, &form.topics()), facts).await;
    let (form, current, brokers, facts) =
        (form.clone(), current?, admin.brokers().await?, facts.unwrap_or_default());
    let (moves, sizes) =
        partial::compute(cx, move || (form.plan(&current, &brokers, &facts), sizes(facts))).await;
    let mut moves = moves.map_err(PageError::bad_request)?;
    let postponed = moves.len().saturating_sub(MOVES_MAX);
    moves.truncate(MOVES_MAX);
    let (encoded, fewer) = (plan_form::encode(&moves), fewer_replicas(&moves));
    let sized = moves.into_iter().map(|planned| {
        let bytes = sizes.get(&planned.partition).map(|size| size * planned.copies());
        (planned, bytes)
    });
    let rows: Vec<(Move, Option<u64>)> = sized.collect();
    let bytes = rows.iter().filter_map(|(_, bytes)| *bytes).sum();
    let (rows, pager) = paging.cut(rows);
    Ok(Preview { rows, pager, bytes, fewer, postponed, moves: encoded })
}

fn fewer_replicas(moves: &[Move]) -> Option<(usize, usize)> {
    moves.iter().map(|planned| (planned.from.len(), planned.to.len())).find(|(before, after)| after < before)
}

/// The replicas of the named topics, or of all. Fails during a reassignment of one of them, because a
/// partition then lists its old and its new replicas.
async fn settled_assignment(admin: &mut Admin, names: &[String]) -> Result<Assignment> {
    let mut topics: Vec<TopicDescription> = if names.is_empty() { admin.topics().await? } else { Vec::new() };
    for (name, topic) in admin.topics_named(names).await? {
        topics.push(topic.map_err(|error| match error.is_unknown_topic() {
            true => PageError::bad_request(format!("Topic {name} does not exist.")),
            false => error.into(),
        })?);
    }
    let current = assignment_of(&topics);
    match admin.reassignments().await?.iter().find(|moving| current.contains_key(&moving.partition)) {
        Some(moving) => Err(PageError::new(
            StatusCode::CONFLICT,
            format!("{} is being reassigned. Wait for that to end, or cancel it.", moving.partition),
        )),
        None => Ok(current),
    }
}

/// The size of each partition's largest replica.
fn sizes(facts: PlanFacts) -> BTreeMap<TopicPartition, u64> {
    let mut sizes = BTreeMap::new();
    let directories = facts.directories.into_values().flatten().flatten();
    for log in directories.flat_map(|directory| directory.replicas) {
        let size = sizes.entry(log.partition).or_default();
        *size = log.bytes.max(*size);
    }
    sizes
}

pub(super) async fn start(cx: Context, Form(form): Form<Previewed>) -> Result<Redirect> {
    let moves = plan_form::decode(&form.moves)
        .ok_or_else(|| PageError::bad_request("The form has no valid plan."))?;
    let throttle = form.throttle()?;
    if let Some((before, after)) = fewer_replicas(&moves).filter(|_| form.fewer.is_none()) {
        let why = format!(
            "Nothing was started: confirm that the partition goes from {before} replicas to {after}."
        );
        return Err(PageError::bad_request(why));
    }
    let mut names: Vec<String> = moves.iter().map(|planned| planned.partition.topic.clone()).collect();
    names.dedup();
    let mut admin = cx.admin().await?;
    let current = settled_assignment(&mut admin, &names).await?;
    if let Some(stale) = moves.iter().find(|planned| current.get(&planned.partition) != Some(&planned.from)) {
        let why = format!(
            "Nothing was started: the replicas of {} have changed since the preview.",
            stale.partition
        );
        return Err(PageError::new(StatusCode::CONFLICT, why));
    }
    let plan: Assignment =
        moves.into_iter().map(|planned| (planned.partition, planned.to)).collect_by_insert();
    if let Some(shortage) = admin.space_shortage(&plan).await? {
        let why = format!("Nothing was started: {}.", shortage.describe(format::bytes));
        return Err(PageError::new(StatusCode::CONFLICT, why));
    }
    let replaced = match throttle {
        Some(bytes_per_second) => Some(admin.throttle_reassignment(&current, &plan, bytes_per_second).await?),
        None => None,
    };
    let started = admin.reassign(&plan).await;
    if let Some(replaced) = replaced {
        end_throttle_after(&cx, plan.keys().cloned().collect_by_insert(), replaced);
    }
    partial::check_all(started?, "Started to move")?;
    Ok(Redirect::to(LIST).flash(format!("Started to move {}.", format::counted(plan.len(), "partition"))))
}

impl Previewed {
    /// The throttle in bytes per second.
    fn throttle(&self) -> Result<Option<u64>> {
        match self.throttle.trim().parse::<f64>().map(|mib| mib * MIB) {
            Ok(bytes) if bytes.is_finite() && bytes >= 1.0 => Ok(Some(bytes as u64)),
            _ if self.throttle.trim().is_empty() => Ok(None),
            _ => Err(PageError::bad_request("Nothing was started: the throttle must be a number above 0.")),
        }
    }
}
