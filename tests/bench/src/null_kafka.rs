//! A null broker that speaks the Kafka protocol. It measures the end-to-end latency of only appending,
//! fsyncing and serving a message.
//!
//! Stock librdkafka connects to it, so the result includes the same client overhead as with a real broker. It
//! has one partition and one thread per connection, and supports the oldest version of each API that carries
//! v2 record batches.

use crate::response::{API_VERSIONS, FETCH, LIST_OFFSETS, METADATA, PRODUCE, Response, serve};
use crate::wire::Reader;
use std::collections::VecDeque;
use std::fs::{self, File};
use std::io::{self, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// The only topic.
pub(crate) const TOPIC: &str = "null";

/// The supported APIs, with one version each.
const APIS: &[(i16, i16)] = &[(PRODUCE, 3), (FETCH, 4), (LIST_OFFSETS, 1), (METADATA, 1), (API_VERSIONS, 3)];

/// The position of the base offset in a batch header.
const BASE_OFFSET: Range<usize> = 0..8;
/// The position of the last offset delta in a batch header.
const LAST_OFFSET_DELTA: Range<usize> = 23..27;

/// The null broker. Its threads run until the process exits.
pub(crate) struct Broker {
    pub(crate) addr: SocketAddr,
    path: PathBuf,
}

impl Broker {
    /// Starts the broker with a new log in `dir`. If `syncs` is set, each batch is fsynced before it is
    /// served or acknowledged.
    pub(crate) fn start(dir: &Path, syncs: bool) -> io::Result<Broker> {
        let path = dir.join("null-log");
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        let addr = listener.local_addr()?;
        let (file, batches) = (File::create(&path)?, Mutex::new(Batches::default()));
        let log = Arc::new(Log { file, syncs, batches, appended: Condvar::new() });
        std::thread::spawn(move || {
            while let Ok((stream, _)) = listener.accept() {
                let log = log.clone();
                // The thread exits when the client disconnects.
                std::thread::spawn(move || {
                    serve(&stream, |api, request, response| log.handle(api, request, response, addr.port()))
                });
            }
        });
        Ok(Broker { addr, path })
    }
}

impl Drop for Broker {
    fn drop(&mut self) {
        let _ = fs::remove_file(&self.path);
    }
}

/// The partition's log.
struct Log {
    file: File,
    syncs: bool,
    batches: Mutex<Batches>,
    /// Signalled when a batch is appended.
    appended: Condvar,
}

/// The batches that the consumer has not read yet.
#[derive(Default)]
struct Batches {
    /// Each batch with its end offset (exclusive).
    unread: VecDeque<(i64, Vec<u8>)>,
    /// The log end offset.
    end: i64,
}

impl Log {
    /// Writes the body of a response. Returns `None` for a request that librdkafka does not send.
    fn handle(&self, api: i16, request: &mut Reader<'_>, response: &mut Response, port: u16) -> Option<()> {
        match api {
            PRODUCE => self.produce(request, response)?,
            FETCH => self.fetch(request, response)?,
            LIST_OFFSETS => {
                response.partition(TOPIC);
                response.longs(&[-1, self.batches().end]);
            }
            METADATA => response.metadata(port, TOPIC, 1),
            API_VERSIONS => response.api_versions(APIS),
            _ => return None,
        }
        Some(())
    }

    /// Appends a batch, and wakes a waiting fetch before responding to the producer.
    fn produce(&self, request: &mut Reader<'_>, response: &mut Response) -> Option<()> {
        let (_transaction, _acks, _timeout) = (request.string()?, request.short()?, request.int()?);
        skip_partition(request)?;
        let length = usize::try_from(request.int()?).ok()?;
        let mut batch = request.take(length)?.to_vec();
        let last = i32::from_be_bytes(batch.get(LAST_OFFSET_DELTA)?.try_into().ok()?);
        // There is one producer, so appends are never concurrent.
        let base = self.batches().end;
        let end = base + i64::from(last) + 1;
        batch[BASE_OFFSET].copy_from_slice(&base.to_be_bytes());
        let mut file = &self.file;
        file.write_all(&batch).expect("writing a batch");
        if self.syncs {
            file.sync_data().expect("fsyncing a batch");
        }
        let mut batches = self.batches();
        batches.unread.push_back((end, batch));
        batches.end = end;
        drop(batches);
        self.appended.notify_all();
        response.partition(TOPIC);
        response.longs(&[base, -1]);
        response.ints(&[0]);
        Some(())
    }

    /// Waits for data at the fetch offset and returns all batches from there.
    fn fetch(&self, request: &mut Reader<'_>, response: &mut Response) -> Option<()> {
        let (_replica, wait_ms) = (request.int()?, request.int()?);
        let (_bytes_min, _bytes_max, _isolation) = (request.int()?, request.int()?, request.take(1)?);
        skip_partition(request)?;
        let from = request.long()?;
        let wait = Duration::from_millis(u64::try_from(wait_ms).ok()?);
        let waited = self.appended.wait_timeout_while(self.batches(), wait, |batches| batches.end <= from);
        let (mut batches, _) = waited.unwrap_or_else(PoisonError::into_inner);
        while batches.unread.front().is_some_and(|(end, _)| *end <= from) {
            batches.unread.pop_front();
        }
        let bytes: usize = batches.unread.iter().map(|(_, batch)| batch.len()).sum();
        response.ints(&[0]);
        response.partition(TOPIC);
        // All records are committed, and there are no aborted transactions.
        response.longs(&[batches.end, batches.end]);
        response.ints(&[0, bytes as i32]);
        for (_, batch) in &batches.unread {
            response.0.extend_from_slice(batch);
        }
        Some(())
    }

    fn batches(&self) -> MutexGuard<'_, Batches> {
        self.batches.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Skips the single topic and partition in a request.
fn skip_partition(request: &mut Reader<'_>) -> Option<()> {
    let (_topics, _name) = (request.int()?, request.string()?);
    let (_partitions, _index) = (request.int()?, request.int()?);
    Some(())
}
