//! Samples partial partitions from shapes, such as a bridge or a ring.
//!
//! The brokers are put in random order, with the center first. A shape selects pairs of them that cannot
//! communicate, and a choice of listener and direction turns the pairs into links.

use super::distribution::PERCENT;
use super::partition::{BlockedLink, Endpoint, Partition};
use crate::ports::{CONTROLLER_PORT, PORT};
use serde::Deserialize;
use sim_runtime::net::Traffic;
use sim_runtime::random::Stream;

/// Maximum number of pairs that `random` blocks. More would make a large cluster's scenario hard to shrink.
const RANDOM_PAIRS_MAX: usize = 16;

/// Which pairs of nodes cannot communicate.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Shape {
    /// The center reaches no other broker.
    Isolate,
    /// A minority that includes the center is cut off from the other brokers.
    Split,
    /// Two halves reach each other only through one broker. The center is that broker or in a half.
    Bridge,
    /// Each broker reaches only its two neighbours. Three brokers form a chain.
    Ring,
    /// Random directed links, each with its own choice of listener.
    Random,
    /// The center reaches every broker except the active controller.
    NoController,
    /// The center reaches no broker except the active controller.
    OnlyController,
    /// Some or all clients do not reach the center and up to half of the other brokers.
    Clients,
}

const SHAPES: [Shape; 8] = [
    Shape::Isolate,
    Shape::Split,
    Shape::Bridge,
    Shape::Ring,
    Shape::Random,
    Shape::NoController,
    Shape::OnlyController,
    Shape::Clients,
];

/// The listeners that a partition blocks between brokers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum ListenerChoice {
    /// All traffic.
    All,
    /// The broker listener: replication, and the controller's probes of a broker.
    Broker,
    /// The controller listener: the metadata quorum, heartbeats, ISR changes and forwarded requests.
    Controller,
}

/// The default choices, in which all traffic is as likely as one listener.
const LISTENERS: [ListenerChoice; 4] =
    [ListenerChoice::All, ListenerChoice::All, ListenerChoice::Broker, ListenerChoice::Controller];

/// The directions in which a pair's traffic is blocked.
#[derive(Clone, Copy)]
enum Direction {
    Both,
    /// From the first node to the second. For one listener, the requests.
    Forward,
    /// From the second node to the first. For one listener, the requests.
    Backward,
    /// From the second node to the first. For one listener, the responses.
    Responses,
}

/// The distribution of a partition. An empty list permits every choice.
pub(super) struct Shapes<'a> {
    pub(super) shapes: &'a [Shape],
    pub(super) listeners: &'a [ListenerChoice],
    pub(super) one_way_percent: u32,
    /// Whether the center is the active controller and not the target.
    pub(super) around_controller: bool,
}

impl Shapes<'_> {
    pub(super) fn sample(&self, stream: &mut Stream, brokers: &[i32], target: i32) -> Partition {
        let mut order: Vec<i32> = brokers.iter().copied().filter(|id| *id != target).collect();
        stream.shuffle(&mut order);
        order.insert(0, target);
        let shape = pick(stream, self.shapes, &SHAPES);
        let mut links = Vec::new();
        if shape == Shape::Clients {
            let clients = Endpoint::Clients { percent: pick(stream, &[], &[30, 60, 100]) };
            let direction = self.direction(stream);
            for id in &order[..=stream.index(order.len().div_ceil(2))] {
                links.extend(blocked(clients, Endpoint::Broker(*id), ListenerChoice::All, direction));
            }
        }
        let mut how = (pick(stream, self.listeners, &LISTENERS), self.direction(stream));
        for (a, b) in pairs(shape, &order, stream) {
            if shape == Shape::Random {
                how = (pick(stream, self.listeners, &LISTENERS), one_way(stream));
            }
            links.extend(blocked(Endpoint::Broker(a), Endpoint::Broker(b), how.0, how.1));
        }
        if self.around_controller {
            return Partition { target: None, controller: Some(target), links };
        }
        let by_role = matches!(shape, Shape::NoController | Shape::OnlyController);
        Partition { target: Some(target), controller: order.get(1).copied().filter(|_| by_role), links }
    }

    fn direction(&self, stream: &mut Stream) -> Direction {
        if stream.chance(self.one_way_percent * PERCENT) { one_way(stream) } else { Direction::Both }
    }
}

fn one_way(stream: &mut Stream) -> Direction {
    pick(stream, &[], &[Direction::Forward, Direction::Backward, Direction::Responses])
}

/// One of `given`, or of `all` if none is given.
pub(super) fn pick<T: Copy>(stream: &mut Stream, given: &[T], all: &[T]) -> T {
    let items = if given.is_empty() { all } else { given };
    items[stream.index(items.len())]
}

/// The pairs of brokers that cannot communicate. `order` has the center first and, where it matters, the
/// active controller second.
fn pairs(shape: Shape, order: &[i32], stream: &mut Stream) -> Vec<(i32, i32)> {
    let count = order.len();
    if count < 2 {
        return Vec::new();
    }
    match shape {
        Shape::Isolate => between(&order[..1], &order[1..]),
        Shape::Split => {
            let (minority, majority) = order.split_at(((count - 1) / 2).max(1));
            between(minority, majority)
        }
        Shape::Bridge => {
            let mut rest = order.to_vec();
            rest.remove(stream.index(count));
            let (left, right) = rest.split_at(rest.len() / 2);
            between(left, right)
        }
        Shape::Ring if count == 3 => vec![(order[0], order[2])],
        Shape::Ring => {
            let later = |a: usize| (a + 2..count).map(move |b| (a, b));
            let apart = (0..count).flat_map(later).filter(|pair| *pair != (0, count - 1));
            apart.map(|(a, b)| (order[a], order[b])).collect()
        }
        Shape::Random => {
            let mut all = between(order, order);
            stream.shuffle(&mut all);
            all.truncate(1 + stream.index(all.len().min(RANDOM_PAIRS_MAX)));
            all
        }
        Shape::NoController => between(&order[..1], &order[1..2]),
        Shape::OnlyController => between(&order[..1], &order[2..]),
        Shape::Clients => Vec::new(),
    }
}

/// Every pair of one broker of `left` and another of `right`.
pub(super) fn between(left: &[i32], right: &[i32]) -> Vec<(i32, i32)> {
    left.iter().flat_map(|a| right.iter().map(move |b| (*a, *b))).filter(|(a, b)| a != b).collect()
}

/// The links that block a pair.
fn blocked(a: Endpoint, b: Endpoint, listener: ListenerChoice, direction: Direction) -> Vec<BlockedLink> {
    let (requests, responses) = match listener {
        ListenerChoice::All => (Traffic::All, Traffic::All),
        ListenerChoice::Broker => (Traffic::Requests(PORT), Traffic::Responses(PORT)),
        ListenerChoice::Controller => {
            (Traffic::Requests(CONTROLLER_PORT), Traffic::Responses(CONTROLLER_PORT))
        }
    };
    let link = |from, to, traffic| BlockedLink { from, to, traffic };
    match direction {
        Direction::Both => vec![link(a, b, requests), link(b, a, requests)],
        Direction::Forward => vec![link(a, b, requests)],
        Direction::Backward => vec![link(b, a, requests)],
        Direction::Responses => vec![link(b, a, responses)],
    }
}
