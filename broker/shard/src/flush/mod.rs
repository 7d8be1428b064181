//! Makes a shard's logs durable, as its `scheduler::Scheduler` decides, and reports to the checkpoints.

pub(crate) mod high_watermarks;
pub(crate) mod recovery_points;
mod results;
mod schedule;
pub(crate) mod tasks;
