//! Prints the brokers, the running moves and a plan.

use crate::commands::admin::report::{Report, Table, count, format_size};
use balancer::{Action, Broker, Cluster, Intent, Load, Move, Plan, Presence, Reason};
use client::admin::BalanceView;
use serde_json::{Value, json};

/// The running moves that the text shows. JSON has all of them.
const RUNNING_SHOWN_MAX: usize = 20;

/// The state of each broker now and after the plan, the running moves, and the planned ones by reason.
pub fn report(view: &BalanceView, plan: &Plan) -> Report {
    let (brokers, running, planned) = (brokers(view, plan), running(view), planned(&view.cluster, plan));
    let notices = Vec::from_iter(plan.notices.iter().map(ToString::to_string));
    let mut text = [brokers.text, running.text, planned.text]
        .map(|it| if it.is_empty() { it } else { it + "\n" })
        .concat();
    text += &Report::lines(&notices, Value::Null).text;
    let blocked = plan.blocked.iter().map(|blocked| {
        let partition = &view.cluster.partitions[blocked.partition];
        json!({
            "topic": &*partition.topic, "partition": partition.index, "broker": blocked.broker,
            "cause": blocked.describe(&view.cluster),
        })
    });
    let json = json!({
        "enabled": view.settings.is_enabled, "brokers": brokers.json, "running": running.json,
        "moves": planned.json, "bytes": plan.moves.iter().map(|it| it.bytes(&view.cluster)).sum::<u64>(),
        "blocked": Value::from_iter(blocked), "notices": notices,
    });
    Report::new(text, json)
}

pub fn state(broker: &Broker) -> &'static str {
    match (broker.intent, broker.presence) {
        (Intent::Decommission, _) => "decommissioned",
        (Intent::Maintenance, _) => "maintenance",
        (Intent::Serve, Presence::Online) => "online",
        (Intent::Serve, Presence::Offline) => "offline",
        (Intent::Serve, Presence::Lost) => "lost",
    }
}

fn brokers(view: &BalanceView, plan: &Plan) -> Report {
    let mut table =
        Table::new(["BROKER", "STATE", "SIZE", "PLANNED", "REPLICAS", "PLANNED", "LEADERS", "PLANNED"]);
    let mut objects = Vec::new();
    for ((broker, now), then) in view.cluster.brokers.iter().zip(view.cluster.loads()).zip(&plan.loads) {
        let [size, planned] = [now.bytes, then.bytes].map(format_size);
        let is_absent = broker.intent != Intent::Serve && broker.presence != Presence::Online;
        table.row([
            &broker.id,
            &format!("{}{}", state(broker), if is_absent { ",offline" } else { "" }),
            &size,
            &planned,
            &now.replicas,
            &then.replicas,
            &now.leaders,
            &then.leaders,
        ]);
        let load = |it: &Load| json!({"bytes": it.bytes, "replicas": it.replicas, "leaders": it.leaders});
        objects.push(
            json!({"broker": broker.id, "state": state(broker), "now": load(&now), "planned": load(then)}),
        );
    }
    Report::new(table.render(), objects.into())
}

fn running(view: &BalanceView) -> Report {
    let mut table = Table::new(["RUNNING", "FROM", "TO", "COPIED", "TOTAL", "REASON"]);
    let mut objects = Vec::new();
    for entry @ (at, running) in &view.running {
        let (partition, (copied, total)) = (&view.cluster.partitions[*at], view.progress(entry));
        if objects.len() < RUNNING_SHOWN_MAX {
            let reason = running.reason.description();
            table.row([
                partition,
                &running.from,
                &running.to,
                &format_size(copied),
                &format_size(total),
                &reason,
            ]);
        }
        objects.push(json!({
            "topic": &*partition.topic, "partition": partition.index, "from": running.from, "to": running.to,
            "reason": running.reason.name(), "copied_bytes": copied, "total_bytes": total,
        }));
    }
    let text = match objects.len() {
        0 => String::new(),
        all if all <= RUNNING_SHOWN_MAX => table.render(),
        all => format!("{}and {} more\n", table.render(), all - RUNNING_SHOWN_MAX),
    };
    Report::new(text, objects.into())
}

fn planned(cluster: &Cluster, plan: &Plan) -> Report {
    let mut table = Table::new(["MOVES", "SIZE", "REASON"]);
    for reason in Reason::ALL {
        let moves = || plan.moves.iter().filter(|planned| planned.reason == reason);
        if moves().next().is_some() {
            let size = format_size(moves().map(|planned| planned.bytes(cluster)).sum());
            table.row([&moves().count(), &size, &reason.description()]);
        }
    }
    let text = if plan.moves.is_empty() { String::new() } else { table.render() };
    Report::new(text, plan.moves.iter().map(|planned| move_json(cluster, planned)).collect())
}

fn move_json(cluster: &Cluster, planned: &Move) -> Value {
    let partition = &cluster.partitions[planned.partition];
    let (kind, directory) = match planned.action {
        Action::Reassign { directory, .. } => ("replica", Some(directory)),
        Action::ChangeDirectory { directory } => ("directory", Some(directory)),
        Action::Lead { .. } => ("leader", None),
    };
    let path = directory.zip(cluster.broker(planned.to())).map(|(at, broker)| &broker.directories[at].path);
    json!({
        "topic": &*partition.topic, "partition": partition.index, "kind": kind, "from": planned.from,
        "to": planned.to(), "directory": path, "bytes": planned.bytes(cluster), "reason": planned.reason.name(),
    })
}

/// The size of a plan, as the object of a sentence.
pub fn summary(view: &BalanceView, plan: &Plan) -> String {
    let bytes: u64 = plan.moves.iter().map(|planned| planned.bytes(&view.cluster)).sum();
    let (moves, throttle) = (count(plan.moves.len(), "move"), format_size(view.throttle));
    format!("{moves}, which copy {} at up to {throttle}/s for each broker", format_size(bytes))
}

/// Appends a line to a report's text.
pub fn with_line(mut report: Report, line: &str) -> Report {
    report.text += &Report::lines([line], Value::Null).text;
    report
}
