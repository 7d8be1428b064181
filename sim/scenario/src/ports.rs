//! The ports on which simulated nodes listen.

/// The port of every broker.
pub const PORT: u16 = 9092;

/// The advertised port of a broker behind port forwarding. Clients reach [`PORT`] through it; other nodes
/// cannot connect to it.
pub const FORWARDED_PORT: u16 = 19092;

/// The controller port of every voter in a multi-node quorum.
pub const CONTROLLER_PORT: u16 = 9093;
