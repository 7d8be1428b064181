//! Tests that the server's loggers cover the crates below it.

use super::*;
use tracing::{Level, enabled};
use tracing_subscriber::layer::SubscriberExt;

/// Whether the shard, KRaft and the client to other nodes log at DEBUG.
fn debugs(directives: &str) -> [bool; 3] {
    let subscriber = tracing_subscriber::registry().with(Filter(directives.parse().unwrap()));
    tracing::subscriber::with_default(subscriber, || {
        [
            enabled!(target: "tidemark_shard::fetch::read", Level::DEBUG),
            enabled!(target: "tidemark_kraft::driver", Level::DEBUG),
            enabled!(target: "tidemark_kraft::node_client", Level::DEBUG),
        ]
    })
}

#[test]
fn crates_of_a_broker_log_below_the_server() {
    assert_eq!(debugs("tidemark_server=debug"), [true; 3]);
    assert_eq!(debugs("tidemark_server::shard::fetch=debug"), [true, false, false]);
    assert_eq!(debugs("debug,tidemark_server::kraft=info"), [true, false, true]);
    assert_eq!(debugs("tidemark_server::support=debug"), [false, false, true]);
}
