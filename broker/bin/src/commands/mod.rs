//! The subcommands of `tidemark`, one file each, and their helpers.

pub(crate) mod ack_gaps;
pub(crate) mod acl_rules;
pub(crate) mod acls;
pub(crate) mod bootstrap;
pub(crate) mod consume;
pub(crate) mod consume_group;
pub(crate) mod consume_output;
pub(crate) mod format;
pub(crate) mod local;
pub(crate) mod local_node;
pub(crate) mod local_security;
pub(crate) mod manual;
pub(crate) mod produce;
pub(crate) mod produce_file;
pub(crate) mod produce_input;
pub(crate) mod produce_transactions;
pub(crate) mod progress;
pub(crate) mod schema_file;
pub(crate) mod schemas;
pub(crate) mod status;
pub(crate) mod stdin_lines;
pub(crate) mod topics;
pub(crate) mod users;
