//! Reads the requests and responses on the simulated sockets, for the counts and the timeline.

pub(crate) mod fields;
pub(crate) mod frames;
mod schemas;
