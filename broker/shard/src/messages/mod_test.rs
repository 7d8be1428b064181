//! Test of the size of a shard message.

use super::*;

/// Every request needs at least one message, and a future that waits to send one holds space for three.
#[test]
fn messages_are_short() {
    assert!(size_of::<Message>() <= 80, "{} bytes", size_of::<Message>());
}
