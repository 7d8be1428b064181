//! The commands that describe and administer a running cluster. They share `report` and `selection`.

pub(crate) mod acls;
mod balancing;
pub(crate) mod clients;
pub(crate) mod cluster;
pub(crate) mod configs;
pub(crate) mod connectors;
mod directories;
pub(crate) mod doctor;
pub(crate) mod groups;
mod progress_bar;
pub(crate) mod quotas;
pub(crate) mod reassign;
pub(super) mod report;
pub(crate) mod schemas;
pub(super) mod selection;
pub(crate) mod status;
pub(crate) mod topics;
pub(crate) mod transactions;
pub(crate) mod users;
mod voters;
