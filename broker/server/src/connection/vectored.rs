//! Writing an answer: a list of buffers, out in as few system calls as the socket allows.

use bytes::{Buf, Bytes};
use std::io::{self, IoSlice};
use std::pin::Pin;
use tokio::io::AsyncWrite;

/// Buffers handed to one system call; Linux takes 1,024 at most.
const SLICES_MAX: usize = 64;

/// Writes all of `parts`, in order. Safe to drop and call again: what is written is taken off them.
pub async fn write_all<W: AsyncWrite + Unpin>(writer: &mut W, parts: &mut [Bytes]) -> io::Result<()> {
    let mut first = 0;
    loop {
        while first < parts.len() && parts[first].is_empty() {
            first += 1;
        }
        if first == parts.len() {
            return Ok(());
        }
        let rest = &parts[first..];
        let mut written = std::future::poll_fn(|cx| {
            // Here, and not across the await: each connection's task would have a kilobyte for them, for as long as it lives.
            let mut slices = [IoSlice::new(&[]); SLICES_MAX];
            for (slice, part) in slices.iter_mut().zip(rest) {
                *slice = IoSlice::new(part);
            }
            Pin::new(&mut *writer).poll_write_vectored(cx, &slices[..rest.len().min(SLICES_MAX)])
        })
        .await?;
        if written == 0 {
            return Err(io::ErrorKind::WriteZero.into());
        }
        for part in &mut parts[first..] {
            let here = written.min(part.len());
            part.advance(here);
            written -= here;
            if written == 0 {
                break;
            }
        }
    }
}
