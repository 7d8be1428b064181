//! The kinds of traffic that a link can block separately.

use super::connection::Side;
use serde::{Deserialize, Serialize};

/// A part of the traffic in one direction of a link.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Traffic {
    /// Every packet.
    #[default]
    All,
    /// The packets to the receiver's listener at this port.
    Requests(u16),
    /// The packets from the sender's listener at this port.
    Responses(u16),
}

impl Traffic {
    /// Whether this includes what end `side` of a connection to the listener at `port` sends.
    pub(super) fn includes(self, port: u16, side: Side) -> bool {
        match self {
            Traffic::All => true,
            Traffic::Requests(blocked) => side == 0 && port == blocked,
            Traffic::Responses(blocked) => side == 1 && port == blocked,
        }
    }
}
