//! Counts for metrics: the errors in responses, and the open connections of each listener.

use protocol::{ApiKey, ErrorCode};
use std::collections::BTreeMap;
use sync::Locked;

/// The errors in a node's responses. Size limit: the number of APIs times the number of error codes.
pub struct RequestErrors(Locked<BTreeMap<(ApiKey, ErrorCode), u64>>);

impl Default for RequestErrors {
    fn default() -> RequestErrors {
        RequestErrors(Locked::new(BTreeMap::new()))
    }
}

impl RequestErrors {
    /// Counts the error codes of one response. A response without errors takes no lock.
    pub fn count(&self, api: i16, errors: &[(i16, u32)]) {
        if !errors.is_empty()
            && let Some(api) = ApiKey::from_key(api)
        {
            self.0.with(|totals| {
                for (code, count) in errors {
                    *totals.entry((api, ErrorCode::from_code(*code))).or_default() += u64::from(*count);
                }
            });
        }
    }

    /// The total of each error that has occurred.
    pub fn totals(&self) -> BTreeMap<(ApiKey, ErrorCode), u64> {
        self.0.with(|totals| totals.clone())
    }
}

/// A listener, by its index in the settings.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ListenerIndex {
    Broker(usize),
    Controller(usize),
}

/// The open connections of each listener, whether they have logged in or not.
pub struct ListenerConnections(Locked<BTreeMap<ListenerIndex, usize>>);

/// Counts a connection until it is dropped.
pub struct OpenConnection<'a>(&'a ListenerConnections, ListenerIndex);

impl Default for ListenerConnections {
    fn default() -> ListenerConnections {
        ListenerConnections(Locked::new(BTreeMap::new()))
    }
}

impl ListenerConnections {
    /// Adds a connection.
    pub fn open(&self, listener: ListenerIndex) -> OpenConnection<'_> {
        self.0.with(|open| *open.entry(listener).or_default() += 1);
        OpenConnection(self, listener)
    }

    /// The number of a listener's open connections.
    pub fn count(&self, listener: ListenerIndex) -> usize {
        self.0.with(|open| open.get(&listener).copied().unwrap_or(0))
    }
}

impl Drop for OpenConnection<'_> {
    fn drop(&mut self) {
        self.0.0.with(|open| *open.entry(self.1).or_default() -= 1);
    }
}
