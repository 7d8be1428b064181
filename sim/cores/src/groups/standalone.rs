//! Offsets without members: plain commits, transactions, deletions and expiry interleave with compaction and
//! failovers.

use super::broker::{Broker, BrokerConfig};
use super::events::Event;
use super::requests::non_member;
use crate::check::{Checked, Required};
use crate::driver::{Kinds, Machine};
use proptest::prelude::*;

pub(crate) struct Standalone(Broker);

impl Machine for Standalone {
    type Setup = BrokerConfig;
    type Operation = Event;

    fn setup() -> BoxedStrategy<BrokerConfig> {
        BrokerConfig::strategy()
    }

    fn operations() -> Kinds<Event> {
        Event::kinds(24)
    }

    fn create(config: BrokerConfig) -> Checked<Self> {
        let mut broker = Broker::new(config)?;
        broker.splits_batches = true;
        Ok(Standalone(broker))
    }

    fn apply(&mut self, event: Event) -> Checked {
        match event {
            Event::Commit(group, fields) => self.0.commit(non_member(group), fields)?.required(),
            Event::Log(crate::log::LogEvent::LoseTail { .. }) => {
                self.0.apply(event)?;
                self.0.check_fetches()
            }
            _ => self.0.apply(event),
        }
    }

    fn audit(&mut self) -> Checked {
        self.0.audit()
    }

    fn finish(&mut self) -> Checked {
        self.0.finish()
    }

    fn effects(&self) -> String {
        self.0.effects()
    }
}
