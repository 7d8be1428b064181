//! The audit log: denied operations, failed logins, and changes that affect security or can lose data, at
//! INFO. At DEBUG it also has the allowed operations.
//! Its logger is `tidemark_server.security.audit`.
//!
//! A client can cause denials as fast as it can send requests, so the lines are rate-limited. Clients are
//! spread over a few limits, by principal for denials and by address for logins, so that one client does not
//! suppress the lines of all others. The first line after a suppression has the number of suppressed lines.
//! Events, and so metrics, are not limited. Neither are changes.

mod changes;
mod losses;

use crate::support::principal::Principal;
use controller::{ClusterImage, Reason};
use kraft::{ResultCallback, WriteObserver};
use model::Instant;
use model::security::{AclOperation, ResourceType};
use model::time::Duration;
use protocol::{ApiKey, ErrorCode};
use records::metadata::MetadataRecord;
use runtime::Event;
use std::fmt::{self, Display};
use std::net::IpAddr;
use sync::{Counter, Snapshot};
use tracing::{debug, info};

/// The number of rate limits for denials, and for failed logins.
const LIMITS: usize = 16;
/// Maximum lines of one limit in one [`WINDOW`].
const LINES_MAX: u64 = 60;
const WINDOW: Duration = Duration::from_secs(60);
/// Maximum characters of a field whose text a client can choose.
const FIELD_CHARS_MAX: usize = 300;

/// One decision of the authorizer.
pub struct Action<'a> {
    /// The client's principal, as `type:name`.
    pub principal: &'a str,
    /// The client's address.
    pub address: IpAddr,
    /// The API of the request.
    pub api: ApiKey,
    pub operation: AclOperation,
    pub resource_type: ResourceType,
    pub resource_name: &'a str,
    /// The ACL or the setting that decided.
    pub rule: &'a dyn Display,
}

/// A login that this node rejected.
pub struct FailedLogin<'a> {
    /// The name of the listener.
    pub listener: &'a str,
    /// The client's address.
    pub address: IpAddr,
    /// The SASL mechanism, or `TLS`.
    pub mechanism: &'a str,
    /// The user that the client named, if it got that far.
    pub user: Option<&'a str>,
    /// The cause. It must not contain a secret.
    pub reason: &'a dyn Display,
}

/// The audit log of one node.
pub struct Audit {
    now: Box<dyn Fn() -> Instant + Send + Sync>,
    observe: Box<dyn Fn(Event) + Send + Sync>,
    denials: [RateLimit; LIMITS],
    logins: [RateLimit; LIMITS],
}

impl Audit {
    /// Creates the log with the runtime's clock and its receiver of events.
    pub fn new(
        now: impl Fn() -> Instant + Send + Sync + 'static,
        observe: impl Fn(Event) + Send + Sync + 'static,
    ) -> Audit {
        let (now, observe) = (Box::new(now), Box::new(observe));
        Audit { now, observe, denials: Default::default(), logins: Default::default() }
    }

    /// Records an operation that a client asked for and may perform.
    pub fn allowed(&self, action: &Action<'_>) {
        debug!("allowed {action}");
    }

    /// Records an operation that a client asked for and may not perform.
    pub fn denied(&self, action: &Action<'_>) {
        (self.observe)(Event::Denied { api: action.api as i16 });
        if let Some(suppressed) = limit_of(&self.denials, action.principal.as_bytes()).admit((self.now)()) {
            info!(suppressed = (suppressed > 0).then_some(suppressed), "denied {action}");
        }
    }

    /// Records a successful login or re-authentication.
    pub fn logged_in(&self, listener: &str, address: IpAddr, mechanism: &str, principal: &str) {
        (self.observe)(Event::LoggedIn);
        debug!(principal = %Quoted(&principal), %address, listener, mechanism, "login succeeded");
    }

    /// Records a failed TLS handshake or SASL login.
    pub fn login_failed(&self, login: &FailedLogin<'_>) {
        (self.observe)(Event::LoginFailed);
        let FailedLogin { listener, address, mechanism, user, reason } = login;
        let limit = limit_of(&self.logins, address.to_string().as_bytes());
        if let Some(suppressed) = limit.admit((self.now)()) {
            info!(
                user = user.as_ref().map(|user| tracing::field::display(Quoted(user))),
                %address,
                listener,
                mechanism = %Quoted(mechanism),
                reason = %Quoted(reason),
                suppressed = (suppressed > 0).then_some(suppressed),
                "login failed"
            );
        }
    }
}

/// The client of an administrative request. It logs the changes among the records of a controller write, and
/// those that a broker's handler [begins](Requester::begin).
pub struct Requester {
    principal: Principal,
    address: IpAddr,
    api: ApiKey,
}

impl Requester {
    /// The client at `address`, in a request of this API.
    pub fn new(principal: &Principal, address: IpAddr, api: ApiKey) -> Requester {
        Requester { principal: principal.clone(), address: address.to_canonical(), api }
    }

    /// Begins a change that the client is authorized for. `fields` must quote what a client can choose.
    pub fn begin(&self, event: &str, fields: fmt::Arguments<'_>) -> PendingChange {
        PendingChange(Some(self.line(event, &fields)))
    }

    fn line(&self, event: &str, fields: &dyn Display) -> String {
        let Requester { principal, address, api } = self;
        format!("{event} principal={} address={address} api={api:?} {fields}", Quoted(&principal.as_str()))
    }

    /// One line for each audited change that the records make to `image`.
    fn lines(&self, image: &ClusterImage, records: &[MetadataRecord]) -> Vec<String> {
        let describe = |record| {
            changes::describe(image, record, self.api).or_else(|| losses::describe(image, record, self.api))
        };
        records.iter().filter_map(describe).map(|(event, fields)| self.line(event, &fields)).collect()
    }
}

/// A change whose result is not known yet. If it is dropped, as when the client disconnects, it is logged as
/// unconfirmed.
#[must_use]
pub struct PendingChange(Option<String>);

impl PendingChange {
    /// Logs the change, unless `code` proves that it was rejected.
    pub fn end(mut self, code: ErrorCode) {
        use ErrorCode::{CoordinatorNotAvailable, KafkaStorageError, NotCoordinator, RequestTimedOut};
        match code {
            ErrorCode::None => self.0.take().into_iter().for_each(|line| info!("{line}")),
            RequestTimedOut | NotCoordinator | CoordinatorNotAvailable | KafkaStorageError => {}
            _ => self.0 = None,
        }
    }
}

impl Drop for PendingChange {
    fn drop(&mut self) {
        if let Some(line) = &self.0 {
            info!("unconfirmed change: {line}");
        }
    }
}

impl WriteObserver for Requester {
    fn decided(&self, image: &ClusterImage, records: &[MetadataRecord]) -> Option<ResultCallback> {
        let lines = self.lines(image, records);
        if lines.is_empty() {
            return None;
        }
        Some(Box::new(move |result| match result {
            Ok(()) => lines.iter().for_each(|line| info!("{line}")),
            // The next controller may commit the records, and it does not know their requester.
            Err(Reason::NotController) => lines.iter().for_each(|line| info!("unconfirmed change: {line}")),
            Err(_) => {}
        }))
    }
}

impl Display for Action<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Action { principal, address, api, operation, resource_type, resource_name, rule } = self;
        write!(f, "principal={} address={address} api={api:?} operation={operation} ", Quoted(principal))?;
        write!(f, "resource={resource_type}:{} rule={}", Quoted(resource_name), Quoted(rule))
    }
}

/// Shows a value in quotes, escaped, and truncated to [`FIELD_CHARS_MAX`].
pub struct Quoted<'a>(pub &'a dyn Display);

impl Display for Quoted<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = self.0.to_string();
        match text.char_indices().nth(FIELD_CHARS_MAX) {
            Some((end, _)) => write!(f, "{:?}...", &text[..end]),
            None => write!(f, "{text:?}"),
        }
    }
}

/// The limit that applies to a client, by the FNV-1a hash of `client`.
fn limit_of<'a>(limits: &'a [RateLimit; LIMITS], client: &[u8]) -> &'a RateLimit {
    let hash =
        client.iter().fold(0x811c_9dc5, |hash, byte| (hash ^ u32::from(*byte)).wrapping_mul(0x0100_0193));
    &limits[hash as usize % LIMITS]
}

/// Admits [`LINES_MAX`] lines in each window, without a lock. Threads that begin a window at the same moment
/// may each admit one more.
#[derive(Default)]
struct RateLimit {
    lines: Counter,
    /// The end of the current window, and the number of lines before it began.
    window: Snapshot<(Instant, u64)>,
}

impl RateLimit {
    /// Counts a line. If it is to be logged, returns the number of lines suppressed since the last one.
    fn admit(&self, now: Instant) -> Option<u64> {
        let earlier = self.lines.get();
        self.lines.add(1);
        let (end, before) = *self.window.load();
        let in_window = earlier.saturating_sub(before);
        if now < end {
            return (in_window < LINES_MAX).then_some(0);
        }
        self.window.publish((now + WINDOW, earlier));
        Some(in_window.saturating_sub(LINES_MAX))
    }
}

#[cfg(test)]
#[path = "audit_test.rs"]
mod tests;
