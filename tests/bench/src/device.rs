//! Measures the device without a broker: its sequential write bandwidth, and the latency of a durable write.
//!
//! Both use direct I/O if the file system has it, so that the page cache adds no cost.

use crate::arguments::Arguments;
use crate::random::random_bytes;
use rustix::fs::{OFlags, fcntl_setfl};
use serde_json::{Value, json};
use std::fs::{self, File};
use std::io::{self, Write};
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::time::{Duration, Instant};

/// The size of a small write, and the alignment for direct I/O.
const BLOCK: usize = 4096;
const LARGE_WRITE: usize = 4 << 20;
/// The threads that write at once, each to its own file, so that the device is never idle.
const WRITERS: usize = 4;
/// The most that one writer writes, which bounds the disk space.
const WRITER_BYTES_MAX: usize = 2 << 30;

/// `--dir D [--seconds 2]`
pub(crate) fn bandwidth(arguments: &Arguments) -> Result<Value, String> {
    let (dir, duration) = (Path::new(arguments.text("dir")?), arguments.duration("seconds", 2.0)?);
    let buffer = random_bytes(LARGE_WRITE + BLOCK);
    let files = (0..WRITERS).map(|number| unlinked_file(&dir.join(format!("bandwidth-{number}"))));
    let files: Vec<File> = files.collect::<io::Result<_>>().map_err(|error| error.to_string())?;
    let began = Instant::now();
    let write = |mut file: &File| {
        let mut bytes = 0;
        while began.elapsed() < duration && bytes < WRITER_BYTES_MAX {
            file.write_all(aligned(&buffer, LARGE_WRITE))?;
            bytes += LARGE_WRITE;
        }
        file.sync_data().map(|()| bytes)
    };
    let bytes: io::Result<usize> = std::thread::scope(|scope| {
        let writers: Vec<_> = files.iter().map(|file| scope.spawn(|| write(file))).collect();
        writers.into_iter().map(|writer| writer.join().expect("a writer does not panic")).sum()
    });
    Ok(
        json!({ "bytes": bytes.map_err(|error| error.to_string())?, "seconds": began.elapsed().as_secs_f64() }),
    )
}

/// `--dir D [--seconds 2]`: overwrites one block after another of an allocated file, each with an fdatasync.
pub(crate) fn durable_write(arguments: &Arguments) -> Result<Value, String> {
    let path = Path::new(arguments.text("dir")?).join("durable-write");
    let mut times = write_times(&path, arguments.duration("seconds", 2.0)?).map_err(|why| why.to_string())?;
    times.sort_unstable();
    let at = |share: f64| times[((times.len() - 1) as f64 * share) as usize].as_secs_f64() * 1e3;
    Ok(json!({ "writes": times.len(), "p50_ms": at(0.5), "p99_ms": at(0.99) }))
}

/// The duration of each write, and of at least one.
fn write_times(path: &Path, duration: Duration) -> io::Result<Vec<Duration>> {
    let (file, buffer) = (unlinked_file(path)?, random_bytes(LARGE_WRITE + BLOCK));
    file.write_all_at(aligned(&buffer, LARGE_WRITE), 0)?;
    file.sync_all()?;
    let (began, mut times) = (Instant::now(), Vec::new());
    while times.is_empty() || began.elapsed() < duration {
        let started = Instant::now();
        file.write_all_at(aligned(&buffer, BLOCK), (times.len() * BLOCK % LARGE_WRITE) as u64)?;
        file.sync_data()?;
        times.push(started.elapsed());
    }
    Ok(times)
}

/// Creates a file whose space is freed when it is closed.
fn unlinked_file(path: &Path) -> io::Result<File> {
    let file = File::create(path)?;
    fs::remove_file(path)?;
    // A file system without direct I/O rejects the flag, and the writes then use the page cache.
    let _ = fcntl_setfl(&file, OFlags::DIRECT);
    Ok(file)
}

fn aligned(buffer: &[u8], length: usize) -> &[u8] {
    &buffer[buffer.as_ptr().align_offset(BLOCK)..][..length]
}
