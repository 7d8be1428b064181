//! The controller's part of the balancer. The crate `balancer` has the rules of a plan, and the server's task
//! performs the I/O.
//!
//! - `input` converts the image for the planner, and `planning` makes a round of its plan.
//! - `round` turns a round into reassignments, and keeps the record of the running ones.
//! - `requests` validates the configs with which operators request a decommission or maintenance.

mod input;
mod planning;
pub(crate) mod requests;
pub(crate) mod round;
mod status;

pub use planning::{BalancerMemory, DirectoryReport, DirectoryRequest, RoundInput, RoundOutcome, plan_round};
pub use round::{BalancerRound, PlannedChange};
pub use status::BalancerStatus;
