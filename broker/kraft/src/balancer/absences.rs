//! Since when each broker has been online or offline, as far as this active controller has seen.

use controller::ClusterImage;
use model::time::Duration;
use model::{BrokerEpoch, BrokerId, CollectByInsert, Instant};
use std::collections::BTreeMap;

/// Size limit: the registered brokers.
#[derive(Default)]
pub(super) struct Absences(BTreeMap<BrokerId, Period>);

#[derive(Clone, Copy)]
struct Period {
    /// The broker's epoch, or `None` while it is offline. So a broker that keeps failing at its start stays
    /// offline.
    online_in: Option<BrokerEpoch>,
    since: Instant,
}

impl Absences {
    pub(super) fn observe(&mut self, image: &ClusterImage, now: Instant) {
        let period = |id: BrokerId, online_in: Option<BrokerEpoch>| {
            let known = self.0.get(&id).filter(|period| period.online_in == online_in);
            (id, known.copied().unwrap_or(Period { online_in, since: now }))
        };
        self.0 =
            image.brokers().map(|it| period(it.id, it.is_active().then_some(it.epoch))).collect_by_insert();
    }

    pub(super) fn offline_for(&self, time: Duration, now: Instant) -> Vec<BrokerId> {
        let offline = self.0.iter().filter(|(_, it)| it.online_in.is_none() && now.since(it.since) >= time);
        offline.map(|(id, _)| *id).collect()
    }

    /// Whether each broker that is online has been so for `time`.
    pub(super) fn have_been_online_for(&self, time: Duration, now: Instant) -> bool {
        self.0.values().all(|period| period.online_in.is_none() || now.since(period.since) >= time)
    }

    /// The next time at which a period reaches one of these lengths.
    pub(super) fn next_deadline(&self, lengths: &[Duration], now: Instant) -> Option<Instant> {
        let ends = self.0.values().flat_map(|period| lengths.iter().map(|length| period.since + *length));
        ends.filter(|end| *end > now).min()
    }
}
