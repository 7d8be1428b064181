//! How long a message is.

use super::*;

/// Each request is one at least, and whoever waits to send one has room for three.
#[test]
fn messages_are_short() {
    assert!(size_of::<Message>() <= 80, "{} bytes", size_of::<Message>());
}
