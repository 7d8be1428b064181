//! The simulator's `Runtime`: madsim's executor with simulated disks, network and clocks.
//!
//! Programs use this crate through `tidemark-sim`.

// The simulator itself runs outside the simulation, so it uses real threads, files and time.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

#[cfg(not(madsim))]
compile_error!(
    "the simulator needs `--cfg madsim`: put `rustflags = [\"--cfg\", \"madsim\"]` under `[build]` in \
     .cargo/config.toml. An environment RUSTFLAGS, even an empty one, replaces that and needs the flag too."
);

pub mod bucket;
pub mod clock;
pub mod disk;
pub mod net;
pub mod random;
pub mod runtime;
pub mod trace;
