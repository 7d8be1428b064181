//! The faults that a user can name, and the requests that trigger them.

use crate::setup::BROKERS;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::str::FromStr;
use strum::{Display, VariantArray};

/// The longest fault.
pub const MS_MAX: u64 = 600_000;

#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, Display, VariantArray,
)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum Kind {
    LoseResponse,
    MoveLeader,
    MoveCoordinator,
    Rebalance,
    PowerLoss,
    KillBroker,
    RestartBroker,
    Throttle,
    SlowNetwork,
    CutNetwork,
    ExpireMember,
    KillApp,
    PauseApp,
    RegistryDown,
    AddPartitions,
    KillInstance,
    StopInstance,
    PauseInstance,
    IsolateInstance,
    AddInstance,
}

/// A request before the broker gets it, or a successful response before the application gets it.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, Display, VariantArray,
)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum Trigger {
    Produce,
    ProduceResponse,
    /// A response with records.
    Fetch,
    OffsetCommit,
    OffsetCommitResponse,
    TxnOffsetCommit,
    TxnOffsetCommitResponse,
    EndTxn,
    EndTxnResponse,
    /// ApiVersions, with which a client begins a connection.
    Connect,
    Metadata,
    InitProducerId,
    /// Also the first heartbeat in the newer group protocols.
    JoinGroup,
    SyncGroup,
    Heartbeat,
    OffsetFetch,
    /// Also a ShareFetch with acknowledgements.
    ShareAcknowledge,
    /// A request to the schema registry.
    Registry,
}

/// A fault, as `POST /faults` takes it. The last five fields select the requests that count, or the target of
/// a fault without a trigger.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Fault {
    #[serde(rename = "fault")]
    pub kind: Kind,
    pub on: Option<Trigger>,
    #[serde(default = "first")]
    pub nth: u32,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ms: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub broker: Option<i32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub topic: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub partition: Option<i32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub transactional_id: Option<String>,
}

fn first() -> u32 {
    1
}

impl Kind {
    /// Whether it sends a signal to the application's processes.
    pub fn needs_command(self) -> bool {
        matches!(self, Kind::KillApp | Kind::PauseApp)
    }

    /// Whether it acts on an instance of a service.
    pub fn needs_service(self) -> bool {
        use Kind::{AddInstance, IsolateInstance, KillInstance, PauseInstance, StopInstance};
        matches!(self, KillInstance | StopInstance | PauseInstance | IsolateInstance | AddInstance)
    }

    /// A correct test can fail with the others: they hit the test's own process, or move keys to other
    /// partitions.
    pub(crate) fn is_default(self) -> bool {
        !self.needs_command() && !matches!(self, Kind::ExpireMember | Kind::AddPartitions)
    }

    /// Whether the application loses a broker for a while.
    pub(crate) fn is_outage(self) -> bool {
        matches!(self, Kind::CutNetwork | Kind::PowerLoss | Kind::KillBroker | Kind::RestartBroker)
    }
}

impl Trigger {
    pub(crate) fn is_response(self) -> bool {
        use Trigger::*;
        matches!(
            self,
            Fetch | ProduceResponse | OffsetCommitResponse | TxnOffsetCommitResponse | EndTxnResponse
        )
    }

    /// Whether a client sends this request while it starts, and seldom afterwards.
    pub(crate) fn is_of_start(self) -> bool {
        use Trigger::*;
        matches!(self, Connect | InitProducerId | JoinGroup | SyncGroup | OffsetFetch)
    }

    /// The trigger for the response of the same API, if there is one.
    pub(crate) fn response(self) -> Trigger {
        match self {
            Trigger::Produce => Trigger::ProduceResponse,
            Trigger::OffsetCommit => Trigger::OffsetCommitResponse,
            Trigger::TxnOffsetCommit => Trigger::TxnOffsetCommitResponse,
            Trigger::EndTxn => Trigger::EndTxnResponse,
            response => response,
        }
    }
}

impl Fault {
    pub(crate) fn new(kind: Kind, on: Trigger, nth: u32) -> Fault {
        let (ms, broker, topic, partition, group, transactional_id) = Default::default();
        Fault { kind, on: Some(on), nth, ms, broker, topic, partition, group, transactional_id }
    }

    /// Only a response can be lost, so `lose-response@produce` waits for the response.
    pub(crate) fn trigger(&self) -> Option<Trigger> {
        self.on.map(|on| if self.kind == Kind::LoseResponse { on.response() } else { on })
    }

    /// Whether its topic and partition allow this partition.
    pub(crate) fn selects(&self, topic: &str, partition: i32) -> bool {
        self.topic.as_ref().is_none_or(|name| name == topic)
            && self.partition.is_none_or(|it| it == partition)
    }

    pub(crate) fn ms(&self) -> u64 {
        self.ms.unwrap_or(match self.kind {
            Kind::MoveLeader | Kind::MoveCoordinator | Kind::ExpireMember | Kind::KillApp => 0,
            Kind::AddPartitions | Kind::KillInstance | Kind::StopInstance => 0,
            Kind::RegistryDown => 3500,
            // The other instances learn of the change with their next heartbeat, and then get some records.
            Kind::PauseInstance | Kind::IsolateInstance | Kind::AddInstance => 5000,
            Kind::LoseResponse => 20,
            Kind::KillBroker | Kind::RestartBroker | Kind::Throttle => 500,
            Kind::SlowNetwork | Kind::PauseApp => 1000,
            Kind::PowerLoss => 1500,
            // Longer than a timeout that is too short, and shorter than the least session timeout.
            Kind::CutNetwork => 3500,
            // A classic consumer sends a heartbeat every 3 s.
            Kind::Rebalance => 3500,
        })
    }

    /// Rejects a fault that could never be injected.
    pub(crate) fn validate(&self) -> Result<(), String> {
        use Trigger::*;
        let api = self.on.map(Trigger::response);
        let lacks_field = match api {
            Some(ProduceResponse) => self.group.is_some(),
            Some(Fetch) => self.group.is_some() || self.transactional_id.is_some(),
            Some(OffsetCommitResponse) => self.transactional_id.is_some(),
            Some(EndTxnResponse | InitProducerId) => self.group.is_some() || self.topic.is_some(),
            Some(JoinGroup | SyncGroup | Heartbeat | OffsetFetch | ShareAcknowledge) => {
                self.topic.is_some() || self.transactional_id.is_some()
            }
            Some(Connect | Metadata | Registry) => {
                self.group.is_some() || self.topic.is_some() || self.transactional_id.is_some()
            }
            _ => false,
        };
        let problems = [
            (self.nth == 0, "requests are counted from 1"),
            (self.nth > 1 && api.is_none(), "\"nth\" needs a trigger in \"on\""),
            (self.ms() > MS_MAX, "a fault lasts at most 600000 ms"),
            (self.broker.is_some_and(|id| !BROKERS.contains(&id)), "the brokers are 1, 2 and 3"),
            (self.partition.is_some() && self.topic.is_none(), "\"partition\" needs \"topic\""),
            (self.partition.is_some_and(i32::is_negative), "partitions are counted from 0"),
            (lacks_field, "the requests of this trigger lack the topic, group or transactional ID"),
            (self.kind == Kind::LoseResponse && api.is_none(), "lose-response needs a trigger in \"on\""),
            (
                self.kind == Kind::LoseResponse && !api.is_some_and(Trigger::is_response),
                "lose-response needs the trigger produce, fetch, offset-commit, txn-offset-commit or end-txn",
            ),
            (
                self.kind == Kind::Throttle && self.on != Some(Trigger::Produce),
                "throttle needs the trigger produce",
            ),
        ];
        problems.iter().find(|(applies, _)| *applies).map_or(Ok(()), |(_, why)| Err((*why).into()))
    }
}

/// `KIND@TRIGGER:N[:MSms]`, as `--fault` takes it.
impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.kind)?;
        if let Some(on) = self.on {
            write!(f, "@{on}:{}", self.nth)?;
        }
        self.ms.map_or(Ok(()), |ms| write!(f, ":{ms}ms"))
    }
}

impl FromStr for Fault {
    type Err = String;

    fn from_str(text: &str) -> Result<Fault, String> {
        const EXPECTED: &str = "expected KIND@TRIGGER[:N[:MSms]], such as lose-response@produce:2";
        let (kind, rest) = text.split_once('@').ok_or(EXPECTED)?;
        let mut parts = rest.splitn(3, ':');
        let (kind, on) = (named("fault", kind)?, named("trigger", parts.next().unwrap_or_default())?);
        let nth = parts.next().map_or(Ok(1), str::parse).map_err(|_| EXPECTED)?;
        let ms = parts.next().map(|ms| ms.strip_suffix("ms").and_then(|ms| ms.parse().ok()).ok_or(EXPECTED));
        let fault = Fault { ms: ms.transpose()?, ..Fault::new(kind, on, nth) };
        fault.validate().map(|()| fault)
    }
}

/// The variant with this name. The error lists all of them.
pub(crate) fn named<T: VariantArray + fmt::Display + Copy>(noun: &str, name: &str) -> Result<T, String> {
    T::VARIANTS.iter().copied().find(|variant| variant.to_string() == name).ok_or_else(|| {
        let names: Vec<String> = T::VARIANTS.iter().map(T::to_string).collect();
        format!("unknown {noun} {name:?}; expected one of {}", names.join(", "))
    })
}

#[cfg(test)]
#[path = "fault_test.rs"]
mod tests;
