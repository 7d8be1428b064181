//! Deprecated aliases for names that release c6f19e4 exported. The documentation hides them.

use crate::checkers::{Context, TopicPartition};
use crate::disk::{DiskControl, DiskParams, NextFailure};
use crate::harness::{Recorder, Stop};
use crate::net::{Latency, NetControl, NetParams};
use crate::random::Stream;
use crate::scenario::Scenario;
use crate::scenario::distribution::Distribution;
use crate::workload::Client;

/// Re-exported by `workload`.
pub(crate) mod workload {
    #[deprecated = "renamed to `ClientContext`"]
    pub use crate::workload::ClientContext as Surroundings;
}

/// Re-exported by `trace`.
pub(crate) mod trace {
    #[deprecated = "renamed to `ProcessEvent`"]
    pub use crate::trace::ProcessEvent as Life;
    #[deprecated = "renamed to `RecordKind`"]
    pub use crate::trace::RecordKind as What;
    #[deprecated = "renamed to `SegmentStatus`"]
    pub use crate::trace::SegmentStatus as Fate;
    #[deprecated = "renamed to `TraceHasher`"]
    pub use crate::trace::TraceHasher as Roll;
}

/// Re-exported by `timeline`.
pub(crate) mod timeline {
    #[deprecated = "renamed to `Timeline`"]
    pub use crate::timeline::Timeline as Story;
}

/// Re-exported by `scenario`.
pub(crate) mod scenario {
    #[deprecated = "renamed to `BrokerParams`"]
    pub use crate::scenario::BrokerParams as Knobs;
}

/// Re-exported by `runtime`.
pub(crate) mod runtime {
    #[deprecated = "renamed to `WorldParams`"]
    pub use crate::runtime::WorldParams as WorldKnobs;
}

/// Re-exported by `harness`.
pub(crate) mod harness {
    #[deprecated = "renamed to `Recorder`"]
    pub use crate::harness::Recorder as Hub;
    #[deprecated = "renamed to `world_params`"]
    pub use crate::harness::world_params as world_knobs;
}

/// Re-exported by `net`.
pub(crate) mod net {
    #[deprecated = "renamed to `LinkParams`"]
    pub use crate::net::LinkParams as LinkKnobs;
    #[deprecated = "renamed to `NetParams`"]
    pub use crate::net::NetParams as NetKnobs;
}

/// Re-exported by `disk`.
pub(crate) mod disk {
    #[deprecated = "renamed to `DiskParams`"]
    pub use crate::disk::DiskParams as DiskKnobs;
}

/// Re-exported by `checkers`.
pub(crate) mod checkers {
    #[deprecated = "renamed to `InconsistentFile`"]
    pub use crate::checkers::InconsistentFile as Rubbish;
    #[deprecated = "renamed to `TopicPartition`"]
    pub use crate::checkers::TopicPartition as Place;
}

#[doc(hidden)]
impl Client {
    #[deprecated = "renamed to `recorder`"]
    pub fn hub(&self) -> &Recorder {
        self.recorder()
    }
}

#[doc(hidden)]
impl Distribution {
    #[deprecated = "renamed to `sample`"]
    pub fn draw(&self, seed: u64) -> Scenario {
        self.sample(seed)
    }
}

#[doc(hidden)]
impl Recorder {
    #[deprecated = "renamed to `injected`"]
    pub fn struck(&self, fault: &str, broker: i32) {
        self.injected(fault, broker)
    }
}

#[doc(hidden)]
impl Latency {
    #[deprecated = "renamed to `sample`"]
    pub fn draw(&self, stream: &mut Stream) -> u64 {
        self.sample(stream)
    }
}

#[doc(hidden)]
impl NetControl {
    #[deprecated = "renamed to `params`"]
    pub fn knobs(&self) -> NetParams {
        self.params()
    }

    #[deprecated = "renamed to `set_params`"]
    pub fn set_knobs(&self, params: NetParams) {
        self.set_params(params)
    }
}

#[doc(hidden)]
impl Stop {
    #[deprecated = "renamed to `requested`"]
    pub async fn asked(&mut self) {
        self.requested().await
    }
}

#[doc(hidden)]
impl DiskControl {
    #[deprecated = "renamed to `params`"]
    pub fn knobs(&self) -> DiskParams {
        self.params()
    }

    #[deprecated = "renamed to `set_params`"]
    pub fn set_knobs(&self, params: DiskParams) {
        self.set_params(params)
    }

    #[deprecated = "renamed to `cancel_failure`"]
    pub fn spare(&self, failure: &NextFailure) {
        self.cancel_failure(failure)
    }
}

#[doc(hidden)]
impl Context {
    #[deprecated = "renamed to `was_recreated`"]
    pub fn began_anew(&self, place: &TopicPartition) -> bool {
        self.was_recreated(place)
    }
}

#[deprecated = "renamed to `timeline`"]
pub use crate::timeline as story;
