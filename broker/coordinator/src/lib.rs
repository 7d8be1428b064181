//! The group coordinator as a pure core: what clients ask in, records and answers out.
//!
//! [`Groups`] is one partition of `__consumer_offsets`: every group whose id hashes there, with what it has committed. Its
//! state is split in two. What is *durable* changes by [`Groups::replay`] only, with a record that is in the log, or about to
//! be; members' sessions, timers and whoever waits are *volatile*, and a new coordinator begins without them.
//!
//! Whoever calls appends the records of each [`Effects`] as one batch, in the order in which they were decided, and hands
//! out answers [`When`] they say. If an append fails, what was decided since is not what is in the log: the whole [`Groups`]
//! is thrown away and loaded anew. What is committed is said by [`Groups::committed`], before anybody is told; until then it makes
//! no difference who has decided it, this coordinator or the one before.
//!
//! ```text
//! questions ──▶ groups ──▶ group: join, sync, leave, offsets, describe, expiry ──▶ records, answers
//!                 ▲          ├ members    who is in it
//!        time ────┘          └ recorded   what the log says of it, part of which is still uncommitted
//! ```

mod classic;
mod describe;
mod expiry;
mod groups;
mod memory;
mod messages;
mod offsets;
mod persisted_group;
mod settings;
mod step_context;
mod timers;
mod uncommitted;

pub use groups::Groups;
pub use messages::*;
pub use settings::Settings;

#[cfg(test)]
#[path = "consumer_test.rs"]
mod consumer;

#[cfg(test)]
#[path = "scene_test.rs"]
mod scene;

#[cfg(test)]
#[path = "strangers_prop.rs"]
mod strangers;
