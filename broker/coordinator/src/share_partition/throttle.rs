//! Limits a fetch of records that have been delivered often, as Kafka does.
//!
//! From half of the delivery limit on, a fetch gets such records from only one in-flight batch. Their number
//! halves with each delivery, and the last delivery has one record. So a record that crashes its consumer
//! does not take the records that were fetched with it to the delivery limit.

use super::Limits;
use super::in_flight::InFlight;

/// The state of one acquisition.
#[derive(Default)]
pub(super) struct Throttle {
    /// The records acquired so far.
    count: i64,
    /// The limit that the first throttled record has set.
    count_max: Option<i64>,
    /// The last offset of the current in-flight batch.
    batch_last: Option<i64>,
    /// Whether that batch has a throttled record.
    is_throttled: bool,
}

impl Throttle {
    /// Counts available offsets with one delivery count as acquired, up to the returned one. `None` ends the
    /// acquisition.
    pub(super) fn admit(
        &mut self,
        in_flight: &InFlight,
        (first, last): (i64, i64),
        deliveries: i16,
        limits: &Limits,
    ) -> Option<i64> {
        let threshold = ((limits.deliveries_max + 1) / 2).max(2);
        let (batch_first, batch_last) = in_flight.batch_at(first);
        if self.batch_last.replace(batch_last) != Some(batch_last) {
            let mut ranges = in_flight.from(first).take_while(|(first, _)| *first <= batch_last);
            self.is_throttled |= ranges.any(|(_, it)| it.can_be_acquired() && it.deliveries >= threshold);
            if self.is_throttled && self.count > 0 {
                return None;
            }
        }
        if deliveries >= threshold.max(limits.deliveries_max - 1) {
            self.count_max = Some(1);
        } else if deliveries >= threshold {
            let records = batch_last.saturating_sub(batch_first).saturating_add(1);
            self.count_max.get_or_insert((records >> (deliveries - threshold + 1).min(62)).max(1));
        }
        let count = (last.min(batch_last) - first + 1).min(self.count_max.unwrap_or(i64::MAX) - self.count);
        self.count += count.max(0);
        (count > 0).then_some(first + count - 1)
    }
}
