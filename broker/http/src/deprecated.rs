//! Released items that the broker no longer uses.

use crate::node::{Client, Duplex};
use crate::response::{self, BodySender};
use crate::service::Service;
use crate::socket::{Socket, SocketWriter};
use axum::response::Response;
use std::io;
use std::sync::Arc;

impl Service {
    /// Serves a connection until it ends. `ahead` are the bytes that the caller has already read.
    pub async fn serve(self: &Arc<Self>, stream: Duplex, ahead: Vec<u8>, client: Arc<dyn Client>) {
        let socket = Socket { reader: stream.reader, writer: Box::new(stream.writer) };
        self.serve_socket(socket, ahead, client).await;
    }
}

/// The write half of a [`Duplex`] cannot reset its connection.
impl SocketWriter for crate::node::Writer {
    fn set_reset_on_close(&mut self, _: bool) -> io::Result<()> {
        Ok(())
    }
}

/// A 200 response of unknown length, and the sender of its body. The body ends when the sender is dropped.
pub fn streamed(content_type: &'static str) -> (BodySender, Response) {
    response::with_sender(content_type, Ok(()))
}
