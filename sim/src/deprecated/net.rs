//! The simulated network.

pub use sim_runtime::net::{
    Dial, Latency, LinkParams, NetControl, NetParams, SimListener, SimReader, SimStream, SimWriter, Traffic,
};

#[doc(hidden)]
#[deprecated = "renamed to `LinkParams`"]
pub type LinkKnobs = LinkParams;

#[doc(hidden)]
#[deprecated = "renamed to `NetParams`"]
pub type NetKnobs = NetParams;
