//! Checks that the recorder cannot generate, for the entries of `generated/unchecked.txt`.

use crate::support::{any, send};
use client::admin::Admin;
use protocol::messages::metadata::MetadataRequest;
use runtime_tokio::TokioRuntime;
use server::Broker;
use sim::runtime::SimRuntime;

records::message! {
    /// A message with flexible versions, and each attribute of a field.
    pub struct Flexible("0-3", flexible "2+") {
        /// A field with documentation.
        name: Option<String>, "0+", nullable("1+"), default_null, abridged;
        nested: Vec<Nested>, "1+", ignorable;
        count: i32, "3+", default(-1), tag(0, "3+");
        enabled: bool, "0+", default_true;
        batches: bytes::Bytes, "0+", records;
    }

    pub struct NotFlexible("0") {}

    pub struct Nested {
        id: i64, "0+";
    }
}

fn message(id: i64) -> impl records::message::Message + records::message::Typed {
    Nested { id }
}

fn duration(duration: std::time::Duration) -> model::time::Duration {
    duration
}

/// These futures are `Send` for our runtimes and requests, but not for every type argument.
fn futures_are_send() {
    send(Broker::<TokioRuntime>::start(any(), any(), any()));
    send(Broker::<TokioRuntime>::stop(any()));
    send(Broker::<TokioRuntime>::stopped(any()));
    send(Broker::<SimRuntime>::start(any(), any(), any()));
    send(Broker::<SimRuntime>::stop(any()));
    send(Broker::<SimRuntime>::stopped(any()));
    send(Admin::<TokioRuntime>::call_all_brokers::<MetadataRequest>(any(), any()));
    send(Admin::<TokioRuntime>::call_brokers::<MetadataRequest>(any(), any()));
}

/// `Triggers` and `Batches` have no public path, but a program can create them with `Default`.
fn defaults_of_unnameable_types(context: &mut sim::workload::ClientContext) {
    context.batches = Default::default();
    sim::harness::Recorder::new(any(), any(), Default::default(), any());
}
