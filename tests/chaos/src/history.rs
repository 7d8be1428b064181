//! Merges history files line by line in time order, and renumbers operations so they are unique across files.
//!
//! `sim/checkers/src/history.rs` defines the format. The merge reads only the time, the client and the
//! operation number.

use crate::tools::path_error;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::fs::File;
use std::io::{BufRead, BufReader, BufWriter, Write};
use std::path::{Path, PathBuf};

/// The fields of a history line that this program uses.
#[derive(Debug, Deserialize, Serialize)]
pub struct Line {
    /// The time in nanoseconds, on the clock that all files share.
    pub t: u64,
    /// The client's name.
    pub client: String,
    /// The operation number, or 0 for none.
    #[serde(default)]
    pub op: u64,
    /// `invoke`, `ok`, `fail`, `info` or `note`.
    pub is: String,
    /// The request of an `invoke` line.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub call: Option<Box<RawValue>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    reply: Option<Box<RawValue>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<Box<RawValue>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    note: Option<Box<RawValue>>,
}

/// A file that is being read.
struct Source {
    path: PathBuf,
    lines: BufReader<File>,
    number: usize,
    /// The next line.
    head: Option<Line>,
}

impl Source {
    fn open(path: &Path) -> Result<Source, String> {
        let file = File::open(path).map_err(|why| path_error(path, why))?;
        let lines = BufReader::new(file);
        let mut source = Source { path: path.to_owned(), lines, number: 0, head: None };
        source.step()?;
        Ok(source)
    }

    /// Returns the next line and reads the one after it.
    fn step(&mut self) -> Result<Option<Line>, String> {
        self.number += 1;
        let with_location = |why: String| format!("{}, line {}: {why}", self.path.display(), self.number);
        let mut text = String::new();
        self.lines.read_line(&mut text).map_err(|why| with_location(why.to_string()))?;
        // Ignore a final line without a newline: the client was killed while writing it.
        let next: Option<Line> = match text.strip_suffix('\n') {
            None => None,
            Some(line) => Some(serde_json::from_str(line).map_err(|why| with_location(why.to_string()))?),
        };
        if let (Some(before), Some(after)) = (&self.head, &next)
            && before.t > after.t
        {
            return Err(with_location("the timestamp is earlier than that of the previous line".to_string()));
        }
        Ok(std::mem::replace(&mut self.head, next))
    }
}

/// Merges files into one, and passes each line to `observe`.
pub fn merge(from: &[PathBuf], to: &Path, mut observe: impl FnMut(&Line)) -> Result<(), String> {
    let mut sources: Vec<Source> = from.iter().map(|path| Source::open(path)).collect::<Result<_, _>>()?;
    let mut out = BufWriter::new(File::create(to).map_err(|why| path_error(to, why))?);
    let due = |(at, source): (usize, &Source)| Some(Reverse((source.head.as_ref()?.t, at)));
    let mut heap: BinaryHeap<_> = sources.iter().enumerate().filter_map(due).collect();
    let count = sources.len() as u64;
    while let Some(Reverse((_, at))) = heap.pop() {
        let mut line = sources[at].step()?.expect("a source in the heap has a next line");
        // 0 means no operation, so it is not renumbered.
        if line.op > 0 {
            line.op = line.op * count + at as u64;
        }
        observe(&line);
        serde_json::to_writer(&mut out, &line).map_err(|why| path_error(to, why))?;
        out.write_all(b"\n").map_err(|why| path_error(to, why))?;
        heap.extend(due((at, &sources[at])));
    }
    out.flush().map_err(|why| path_error(to, why))
}

#[cfg(test)]
#[path = "history_test.rs"]
mod tests;
