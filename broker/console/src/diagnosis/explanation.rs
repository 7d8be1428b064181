//! The words with which the timeline says what happened and why.

use http::inspection::{Change, FenceCause, PartitionCause, RebalanceCause};

/// An event in words.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Explanation {
    /// What happened.
    pub title: String,
    /// Why, or with what consequence. It may be empty.
    pub cause: String,
    /// `ok`, `warn`, `bad` or empty.
    pub tone: &'static str,
}

pub(super) fn explain(change: &Change) -> Explanation {
    let (title, cause, tone) = match change {
        Change::BrokerRegistered(id) => {
            (format!("Broker {id} registered"), "A new process of the broker has started.".into(), "")
        }
        Change::BrokerShuttingDown(id) => (
            format!("Broker {id} began a controlled shutdown"),
            "The controller moves its leaderships to other replicas.".into(),
            "",
        ),
        Change::BrokerFenced(id, cause) => {
            let tone = if *cause == FenceCause::ShutDown { "" } else { "bad" };
            (format!("Broker {id} was fenced"), of_fencing(*cause).into(), tone)
        }
        Change::BrokerUnfenced(id) => (
            format!("Broker {id} was unfenced"),
            "It sends heartbeats and has caught up with the metadata log.".into(),
            "ok",
        ),
        Change::BrokerUnregistered(id) => (format!("Broker {id} was unregistered"), String::new(), ""),
        Change::DiskFull(id) => (
            format!("Broker {id}: disk full"),
            "It rejects records until a deletion or retention frees space.".into(),
            "bad",
        ),
        Change::DiskFreed(id) => {
            (format!("Broker {id}: disk has space again"), "It accepts records.".into(), "ok")
        }
        Change::ControllerElected { node, epoch } => (
            format!("Node {node} became the active controller"),
            format!("It won the election for epoch {epoch}."),
            "",
        ),
        Change::IsrShrank(id, cause) => {
            (format!("Broker {id} left the ISR"), of_partition(*cause, *id), tone_of(*cause))
        }
        Change::IsrExpanded(id) => {
            (format!("Broker {id} joined the ISR"), "Its replica has caught up with the leader.".into(), "ok")
        }
        Change::LeaderChanged { from, to, cause, is_unclean } => {
            return of_leader(*from, *to, *cause, *is_unclean);
        }
        Change::Rebalance { cause, .. } => {
            let (text, tone) = of_rebalance(*cause);
            let is_late = *cause == RebalanceCause::RebalanceTimeout;
            (
                if is_late { "Member removed from group" } else { "Rebalance of group" }.into(),
                text.into(),
                tone,
            )
        }
    };
    Explanation { title, cause, tone }
}

fn of_leader(from: Option<i32>, to: Option<i32>, cause: PartitionCause, is_unclean: bool) -> Explanation {
    let title = match (from, to) {
        (Some(from), Some(to)) => format!("Leadership moved from broker {from} to broker {to}"),
        (_, Some(to)) => format!("Broker {to} became the leader"),
        (_, None) => "No leader".to_owned(),
    };
    let subject = if cause == PartitionCause::Preferred { to } else { from.or(to) };
    let why = subject.map(|broker| of_partition(cause, broker)).unwrap_or_default();
    let (cause, tone) = match to {
        None => (format!("{why} No other replica can lead."), "bad"),
        Some(_) if is_unclean => {
            (format!("{why} The election was unclean, so committed records may be lost."), "bad")
        }
        Some(_) => (why, tone_of(cause)),
    };
    Explanation { title, cause, tone }
}

fn of_fencing(cause: FenceCause) -> &'static str {
    match cause {
        FenceCause::ConnectionRefused => {
            "Its address refused the controller's connection, so its process is not running."
        }
        FenceCause::ProbeTimeout => {
            "It closed its connections and failed the controller's probes, so its process has probably ended."
        }
        FenceCause::SessionTimeout => "It sent no heartbeat within broker.session.timeout.ms.",
        FenceCause::ShutDown => "It completed its controlled shutdown.",
        FenceCause::DiskFull => "Its disk is full, so it asked for other brokers to lead.",
        FenceCause::Unknown => {
            "The broker asked for it, or the controller that fenced it has restarted or is not responding."
        }
    }
}

fn of_partition(cause: PartitionCause, broker: i32) -> String {
    match cause {
        PartitionCause::Fenced => format!("Broker {broker} was fenced."),
        PartitionCause::ShutDown => format!("Broker {broker} is shutting down."),
        PartitionCause::Restarted => format!("Broker {broker} restarted."),
        PartitionCause::ReplicaLost => {
            format!("Broker {broker} reported its log as corrupt or its disk as failed.")
        }
        PartitionCause::Reassigned => format!("A reassignment removed the replica of broker {broker}."),
        PartitionCause::Lagging => {
            "It lagged for replica.lag.time.max.ms, or did not respond to the controller's probes.".to_owned()
        }
        PartitionCause::Preferred => format!("Broker {broker} is the preferred leader."),
        PartitionCause::ReplicaAvailable => format!("The replica of broker {broker} became available."),
        PartitionCause::Unknown => "The metadata does not show the cause.".to_owned(),
    }
}

fn tone_of(cause: PartitionCause) -> &'static str {
    match cause {
        PartitionCause::ShutDown | PartitionCause::Reassigned | PartitionCause::Preferred => "",
        PartitionCause::ReplicaAvailable => "ok",
        PartitionCause::ReplicaLost => "bad",
        PartitionCause::Fenced
        | PartitionCause::Restarted
        | PartitionCause::Lagging
        | PartitionCause::Unknown => "warn",
    }
}

fn of_rebalance(cause: RebalanceCause) -> (&'static str, &'static str) {
    match cause {
        RebalanceCause::Joined => ("A member joined.", ""),
        RebalanceCause::Left => ("A member left.", ""),
        RebalanceCause::Removed => ("An administrator removed a static member.", ""),
        RebalanceCause::MetadataChanged => {
            ("A member changed its subscription, its assignors or the partitions that it owns.", "")
        }
        RebalanceCause::LeaderRejoined => ("The group's leader asked for a new assignment.", ""),
        RebalanceCause::Replaced => ("A new process took over a static member's instance ID.", ""),
        RebalanceCause::SessionTimeout => ("A member sent no heartbeat within its session timeout.", "warn"),
        RebalanceCause::RebalanceTimeout => {
            ("The member did not take part in a rebalance within its max.poll.interval.ms.", "warn")
        }
        RebalanceCause::SyncTimeout => {
            ("A member sent no SyncGroup request within the rebalance timeout.", "warn")
        }
        RebalanceCause::AssignmentRejected => {
            ("The leader's assignment exceeds the limits on group metadata.", "bad")
        }
        RebalanceCause::TooLarge => ("The group has more members than group.max.size.", "warn"),
        RebalanceCause::TopicsChanged => {
            ("A subscribed topic was created or deleted, or has more partitions.", "")
        }
    }
}

#[cfg(test)]
#[path = "explanation_test.rs"]
mod tests;
