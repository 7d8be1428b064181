//! The expiry of the listeners' certificates.

use super::prometheus::{MetricType, MetricsWriter};
use crate::context::Context;

const EXPIRY: &str = "tidemark_tls_certificate_expiry_timestamp_seconds";

/// Writes no sample on a node without TLS listeners.
pub(super) fn write(text: &mut MetricsWriter, context: &Context) {
    let listeners = context.logins.secured().filter_map(|it| Some((&it.name, it.tls.as_ref()?)));
    text.family(EXPIRY, MetricType::Gauge, "When the listener's certificate expires, in Unix time.");
    for (name, tls) in listeners {
        text.sample(EXPIRY, &[("listener", name)], tls.acceptor.load().expires_ms() / 1000);
    }
}
