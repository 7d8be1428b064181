//! The runtime's wall clock, in the form that rustls takes.

use rustls::pki_types::UnixTime;
use rustls::time_provider::TimeProvider;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

/// A source of milliseconds since the Unix epoch.
#[derive(Clone)]
pub struct Clock(pub Arc<dyn Fn() -> i64 + Send + Sync>);

impl Clock {
    pub(crate) fn of<R: runtime::Runtime>(rt: &R) -> Clock {
        let rt = rt.clone();
        Clock(Arc::new(move || rt.wall_ms()))
    }

    pub(crate) fn now(&self) -> UnixTime {
        unix_time(self.0() / 1000)
    }
}

/// Times before the epoch become the epoch.
pub(crate) fn unix_time(seconds: i64) -> UnixTime {
    UnixTime::since_unix_epoch(Duration::from_secs(seconds.max(0) as u64))
}

/// Formats a time for a message.
pub(crate) fn display(time: UnixTime) -> String {
    let parsed = openssl::asn1::Asn1Time::from_unix(time.as_secs() as _);
    parsed.map_or_else(|_| time.as_secs().to_string(), |parsed| parsed.to_string())
}

impl TimeProvider for Clock {
    fn current_time(&self) -> Option<UnixTime> {
        Some(self.now())
    }
}

impl fmt::Debug for Clock {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Clock")
    }
}
