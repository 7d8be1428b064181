//! Listeners, connection limits, logins, framing, and the task that serves one connection.

pub(crate) mod acceptor;
mod admission;
pub(crate) mod connection;
pub(crate) mod connection_quota;
pub(crate) mod connections_per_ip;
pub(crate) mod frame_reader;
pub(crate) mod http;
mod lingering_close;
pub(crate) mod listeners;
pub(crate) mod login;
mod over_limit;
pub(crate) mod progress;
mod request_loop;
pub(crate) mod response_queue;
pub(crate) mod vectored_write;
