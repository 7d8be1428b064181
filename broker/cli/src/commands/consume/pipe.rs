//! Finds the printed records that have left standard output.
//!
//! A write to a pipe succeeds as soon as the kernel has the bytes, even if the program after the pipe never
//! reads them. Linux reports how many bytes a pipe holds, also after that program has exited.

use client::consumer::Progress;
use client::group::{Offsets, TopicPartition};
use std::collections::VecDeque;
use std::fs::File;
use std::io;
use std::os::fd::AsFd;
use std::os::unix::fs::FileTypeExt;
use tokio::io::Interest;
use tokio::net::unix::pipe::Sender;

/// Standard output, if it is a pipe. Nothing is written through it, so the pipe stays in blocking mode.
pub struct Pipe(Option<Sender>);

impl Pipe {
    pub fn of_stdout() -> io::Result<Pipe> {
        let file = File::from(io::stdout().as_fd().try_clone_to_owned()?);
        let is_pipe = file.metadata()?.file_type().is_fifo();
        Ok(Pipe(is_pipe.then(|| Sender::from_file_unchecked(file)).transpose()?))
    }

    /// The number of bytes that were written and not read.
    pub fn unread_bytes(&self) -> u64 {
        // A system that does not report them leaves only the success of the write.
        self.0.as_ref().and_then(|pipe| rustix::io::ioctl_fionread(pipe).ok()).unwrap_or(0)
    }

    /// Waits until no program can read the pipe any more. This function is cancel-safe.
    pub async fn closed(&self) {
        match &self.0 {
            Some(pipe) => drop(pipe.ready(Interest::ERROR).await),
            None => std::future::pending().await,
        }
    }
}

/// The positions after the printed records that may still be in the pipe, whose capacity bounds their number.
#[derive(Default)]
pub struct Unread {
    printed_bytes: u64,
    /// Each position, with the number of bytes that were printed up to it.
    positions: VecDeque<(u64, TopicPartition, Progress)>,
}

impl Unread {
    /// Adds the position that a partition has after `bytes` more bytes of output.
    pub fn push(&mut self, partition: TopicPartition, position: Progress, bytes: usize) {
        self.printed_bytes += bytes as u64;
        self.positions.push_back((self.printed_bytes, partition, position));
    }

    /// Removes the positions that are not in the last `unread_bytes`, and returns the latest of each
    /// partition. Bytes in the pipe that were not pushed only delay a position.
    pub fn take_read(&mut self, unread_bytes: u64) -> Offsets {
        let read_bytes = self.printed_bytes.saturating_sub(unread_bytes);
        let (count, mut read) =
            (self.positions.partition_point(|(end, ..)| *end <= read_bytes), Offsets::new());
        read.extend(self.positions.drain(..count).map(|(_, partition, position)| (partition, position)));
        read
    }

    pub fn remove(&mut self, partition: &TopicPartition) {
        self.positions.retain(|(_, other, _)| other != partition);
    }

    pub fn is_empty(&self) -> bool {
        self.positions.is_empty()
    }
}
