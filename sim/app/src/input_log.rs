//! The input log, format 2: JSON lines. The first has the setup, each further one an input and its tick, and
//! the last the hash of the run and the CRC-32C of all earlier bytes. The bytes that the application sent
//! follow their line unchanged. Format 1 is the same with fewer fields and kinds of input.

use crate::bridge::{CHUNK_BYTES, Input, Inputs, Step};
use crate::cluster::{self, Outcome};
use crate::setup::Setup;
use records::batch::crc32c_append;
use serde::{Deserialize, Serialize};
use sim_harness::harness::Main;
use sim_harness::timeline::Timeline;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::path::Path;

const FORMAT: u32 = 2;
const LINE_BYTES_MAX: u64 = 16 << 20;
/// The most ticks without an entry, which is ten seconds. A replay runs that long after the last one, so it
/// reaches a panic that ended the run.
const GAP_TICKS_MAX: u64 = 100_000;

#[derive(Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Entry {
    TidemarkInputs { format: u32, setup: Box<Setup> },
    Tick { number: u64, input: Option<Input>, bytes: usize },
    End { hash: String, crc: u32 },
}

pub(crate) struct Writer<W> {
    file: W,
    tick: u64,
    crc: u32,
}

impl<W: Write> Writer<W> {
    pub(crate) fn new(file: W, setup: &Setup) -> io::Result<Writer<W>> {
        let mut writer = Writer { file, tick: 0, crc: 0 };
        writer.write(&Entry::TidemarkInputs { format: FORMAT, setup: setup.clone().into() }, &[])?;
        Ok(writer)
    }

    /// Writes the inputs of the next tick. Nothing is buffered, because a panic aborts the process.
    pub(crate) fn tick(&mut self, inputs: &[Input]) -> io::Result<()> {
        self.tick += 1;
        if self.tick.is_multiple_of(GAP_TICKS_MAX) {
            self.write(&Entry::Tick { number: self.tick, input: None, bytes: 0 }, &[])?;
        }
        inputs.iter().try_for_each(|input| {
            let data = if let Input::Data { bytes, .. } = input { &bytes[..] } else { &[] };
            self.write(
                &Entry::Tick { number: self.tick, input: Some(input.clone()), bytes: data.len() },
                data,
            )
        })
    }

    pub(crate) fn finish(&mut self, hash: &str) -> io::Result<()> {
        self.write(&Entry::End { hash: hash.into(), crc: self.crc }, &[])
    }

    fn write(&mut self, entry: &Entry, data: &[u8]) -> io::Result<()> {
        let line = serde_json::to_string(entry)? + "\n";
        self.crc = crc32c_append(crc32c_append(self.crc, line.as_bytes()), data);
        self.file.write_all(line.as_bytes())?;
        self.file.write_all(data)
    }
}

struct Reader<R> {
    file: R,
    /// The tick of the last entry.
    tick: u64,
    crc: u32,
    hash: Option<String>,
}

impl<R: BufRead> Reader<R> {
    fn new(file: R) -> Result<(Setup, Reader<R>), String> {
        let mut reader = Reader { file, tick: 0, crc: 0, hash: None };
        match reader.entry() {
            Ok(Some(Entry::TidemarkInputs { format: 1..=FORMAT, setup })) => Ok((*setup, reader)),
            _ => Err(format!("not an input log of format 1 to {FORMAT}")),
        }
    }

    fn entry(&mut self) -> io::Result<Option<Entry>> {
        let mut line = Vec::new();
        (&mut self.file).take(LINE_BYTES_MAX).read_until(b'\n', &mut line)?;
        self.crc = crc32c_append(self.crc, &line);
        if line.is_empty() { Ok(None) } else { Ok(Some(serde_json::from_slice(&line)?)) }
    }

    /// The next input, whose tick is then `self.tick`.
    fn input(&mut self) -> io::Result<Option<Input>> {
        loop {
            let expected = self.crc;
            match self.entry()? {
                None => return Ok(None),
                Some(Entry::End { hash, crc }) if crc == expected => self.hash = Some(hash),
                Some(Entry::Tick { number, mut input, bytes: length })
                    if length <= CHUNK_BYTES && (self.tick..=self.tick + GAP_TICKS_MAX).contains(&number) =>
                {
                    self.tick = number;
                    let mut data = vec![0; length];
                    self.file.read_exact(&mut data)?;
                    self.crc = crc32c_append(self.crc, &data);
                    if let Some(Input::Data { bytes, .. }) = &mut input {
                        *bytes = data.into();
                    }
                    if input.is_some() {
                        return Ok(input);
                    }
                }
                Some(_) => return Err(io::Error::other("invalid entry or checksum")),
            }
        }
    }
}

/// Gives the cluster each stored input at its tick, without waiting.
struct Replay<R> {
    reader: Reader<R>,
    next: Option<Input>,
    tick: u64,
}

impl<R: BufRead> Replay<R> {
    fn new(mut reader: Reader<R>) -> Replay<R> {
        Replay { next: reader.input().ok().flatten(), reader, tick: 0 }
    }
}

impl<R: BufRead + Send> Inputs for Replay<R> {
    fn tick(&mut self, _: i64) -> Vec<Input> {
        self.tick += 1;
        let mut inputs = Vec::new();
        while let Some(input) = self.next.take_if(|_| self.reader.tick <= self.tick) {
            inputs.push(input);
            self.next = self.reader.input().ok().flatten();
        }
        if self.tick > self.reader.tick + GAP_TICKS_MAX {
            inputs.push(Input::Step(Step::Finish(None)));
        }
        inputs
    }
}

#[allow(clippy::disallowed_types, reason = "the log is a file of the host")]
fn open(path: &Path) -> Result<(Setup, Reader<BufReader<std::fs::File>>), String> {
    let file = std::fs::File::open(path).map_err(|why| why.to_string());
    file.and_then(|file| Reader::new(BufReader::new(file)))
        .map_err(|why| format!("{}: {why}", path.display()))
}

/// Checks a whole log. Returns its setup, and the hash of its run if that finished.
pub fn check(path: &Path) -> Result<(Setup, Option<String>), String> {
    let (setup, mut reader) = open(path)?;
    let corrupt = |why| format!("{}: the input log is truncated or corrupt: {why}", path.display());
    while reader.input().map_err(corrupt)?.is_some() {}
    Ok((setup, reader.hash))
}

/// Runs the cluster on a log that [`check`] has accepted. It opens no socket.
pub fn replay(path: &Path, broker: Main, timeline: Timeline) -> Result<Outcome, String> {
    let (setup, reader) = open(path)?;
    cluster::run(setup, broker, Box::new(Replay::new(reader)), Box::new(drop), Some(timeline))
}

#[cfg(test)]
#[path = "input_log_prop.rs"]
mod properties;
