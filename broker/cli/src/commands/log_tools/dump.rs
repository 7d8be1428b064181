//! `tidemark log dump`, the equivalent of `kafka-dump-log`. It takes no lock, so it also reads the files of a
//! running node.

use super::decode::{self, Content};
use super::selection::Selection;
use super::stream::{Fields, Stream, bytes_json};
use super::target::{Part, Target};
use crate::arguments::Arguments;
use crate::commands::admin::report::{Output, count};
use crate::exit::Exit;
use crate::output::eprintln_escaped;
use bytes::Bytes;
use clap::Args;
use log::offline::{self, FileKind, Item, Walk};
use records::batch::{BatchHeader, TimestampType, split};
use runtime::{Disk, DiskError, File, OpenMode, Runtime};
use serde_json::{Value, json};
use std::io::{self, BufWriter, ErrorKind, Write};
use std::path::{Path, PathBuf};

/// Options of `tidemark log dump`.
#[derive(Debug, Args)]
pub struct Dump {
    /// A file, a partition's directory for all its segments, or a data directory for its journal.
    /// Defaults to all directories in the node's settings.
    #[arg(value_name = "PATH")]
    paths: Vec<PathBuf>,
    /// Also print each record's key, value and headers. Control and metadata records are always printed.
    #[arg(long, visible_alias = "print-data-log")]
    records: bool,
    /// Skip the batches and records below this offset.
    #[arg(long, value_name = "OFFSET", value_parser = clap::value_parser!(i64).range(0..))]
    from: Option<i64>,
    /// Skip the batches and records above this offset.
    #[arg(long, value_name = "OFFSET", value_parser = clap::value_parser!(i64).range(0..))]
    to: Option<i64>,
}

#[derive(Debug, thiserror::Error)]
enum Failure {
    #[error(transparent)]
    Disk(#[from] DiskError),
    #[error(transparent)]
    Output(#[from] io::Error),
}

struct Printer<'a, W> {
    options: &'a Dump,
    stream: Stream<W>,
    /// The number of `corrupt` items so far.
    corrupt: usize,
}

impl Dump {
    pub fn run(&self, arguments: &Arguments, output: Output) -> Result<(), Exit> {
        let selection = Selection::new(arguments, &self.paths)?;
        selection.warn_of_unformatted();
        let stream = Stream::new(BufWriter::new(io::stdout().lock()), output.is_json());
        let mut printer = Printer { options: self, stream, corrupt: 0 };
        let mut result = Ok(());
        for target in &selection.targets {
            match target.run(async |rt| printer.target(rt.disk(), target).await)? {
                Ok(()) => {}
                Err(Failure::Disk(error)) => result = result.and(Err(target.failed(error))),
                Err(Failure::Output(error)) => return output_failed(&error),
            }
        }
        if let Err(error) = printer.stream.finish() {
            return output_failed(&error);
        }
        if result.is_ok() && printer.corrupt > 0 {
            let ranges = count(printer.corrupt, "invalid part");
            eprintln_escaped!(
                "tidemark: found {ranges}; `tidemark log verify` tells a torn write from corruption"
            );
            return Err(Exit::Unhealthy);
        }
        result
    }

    /// Whether any of the offsets from `first` to `last` is selected.
    fn selects(&self, first: i64, last: i64) -> bool {
        self.from.is_none_or(|from| last >= from) && self.to.is_none_or(|to| first <= to)
    }
}

fn output_failed(error: &io::Error) -> Result<(), Exit> {
    match error.kind() {
        ErrorKind::BrokenPipe => Ok(()),
        _ => Err(Exit::Client(format!("cannot write to standard output: {error}"))),
    }
}

impl<W: Write> Printer<'_, W> {
    async fn target<D: Disk>(&mut self, disk: &D, target: &Target) -> Result<(), Failure> {
        let dir = match &target.part {
            Part::DataDir => return self.journal(disk, None).await,
            Part::File(path, kind) => return self.file(disk, &target.root, path, *kind).await,
            Part::Log(dir) => dir,
        };
        let listing = disk.list(dir).await?;
        let named =
            |suffix| listing.iter().map(|entry| &entry.name).filter(move |name| name.ends_with(suffix));
        for name in named(".checkpoint") {
            self.file(disk, &target.root, &dir.join(name), FileKind::MetadataSnapshot).await?;
        }
        let segments: Vec<&String> = named(".log").collect();
        let base =
            |at: usize| segments.get(at).and_then(|name| name.trim_end_matches(".log").parse::<i64>().ok());
        for (at, name) in segments.iter().enumerate() {
            if self.options.selects(base(at).unwrap_or(0), base(at + 1).map_or(i64::MAX, |next| next - 1)) {
                self.file(disk, &target.root, &dir.join(name), FileKind::Segment).await?;
            }
        }
        Ok(())
    }

    async fn file<D: Disk>(
        &mut self,
        disk: &D,
        root: &Path,
        path: &Path,
        kind: FileKind,
    ) -> Result<(), Failure> {
        let shown = root.join(path);
        if kind != FileKind::Journal {
            self.stream.item(0, "file", vec![("path", json!(shown.to_string_lossy()))])?;
        }
        let (name, entries): (&str, Option<Vec<Fields>>) = match kind {
            FileKind::Journal => return self.journal(disk, Some(path)).await,
            FileKind::MetadataSnapshot => return self.batches(disk, path, Content::Metadata).await,
            FileKind::Segment => {
                let dir = std::path::absolute(&shown)?.parent().and_then(Path::file_name).map(PathBuf::from);
                return self
                    .batches(disk, path, Content::of(&dir.unwrap_or_default().to_string_lossy()))
                    .await;
            }
            FileKind::OffsetIndex => {
                let fields = |(offset, at): (model::Offset, u32)| {
                    vec![("offset", json!(offset.0)), ("position", json!(at))]
                };
                (
                    "entry",
                    offline::offset_index(disk, path).await?.map(|all| all.into_iter().map(fields).collect()),
                )
            }
            FileKind::TimeIndex => {
                let fields = |(time, offset): (model::Timestamp, model::Offset)| {
                    vec![("timestamp", json!(time.0)), ("offset", json!(offset.0))]
                };
                (
                    "entry",
                    offline::time_index(disk, path).await?.map(|all| all.into_iter().map(fields).collect()),
                )
            }
            FileKind::TransactionIndex => (
                "aborted",
                offline::transaction_index(disk, path).await?.map(|all| all.iter().map(aborted).collect()),
            ),
            FileKind::ProducerSnapshot => (
                "producer",
                offline::producer_snapshot(disk, path).await?.map(|all| all.iter().map(producer).collect()),
            ),
        };
        match entries {
            Some(entries) => {
                Ok(entries.into_iter().try_for_each(|entry| self.stream.item(1, name, entry))?)
            }
            None => {
                self.corrupt(1, Vec::new(), "the file is malformed or unreadable, or its checksum is wrong")
            }
        }
    }

    fn corrupt(&mut self, depth: usize, mut fields: Fields, cause: &str) -> Result<(), Failure> {
        self.corrupt += 1;
        fields.push(("cause", json!(cause)));
        Ok(self.stream.item(depth, "corrupt", fields)?)
    }

    async fn batches<D: Disk>(&mut self, disk: &D, path: &Path, content: Content) -> Result<(), Failure> {
        let mut walk = Walk::open(disk, path).await?;
        while let Some(item) = walk.next().await? {
            match item {
                Item::Batch(batch) => {
                    if let Some(flaw) = &batch.flaw {
                        self.corrupt(1, vec![("position", json!(batch.position))], flaw)?;
                    }
                    self.batch(1, batch.position, &batch.header, &batch.bytes, content)?;
                }
                Item::Corrupt(range) => {
                    let fields = vec![
                        ("position", json!(range.bytes.start)),
                        ("size", json!(range.bytes.end - range.bytes.start)),
                        ("base_offset", json!(range.from.0)),
                        ("last_offset", json!(range.to.map(|to| to.0 - 1))),
                    ];
                    self.corrupt(1, fields, &range.cause)?;
                }
            }
        }
        Ok(())
    }

    fn batch(
        &mut self,
        depth: usize,
        position: u64,
        header: &BatchHeader,
        bytes: &Bytes,
        content: Content,
    ) -> Result<(), Failure> {
        if !self.options.selects(header.base_offset.0, header.last_offset().0) {
            return Ok(());
        }
        self.stream.item(depth, "batch", batch_fields(position, header))?;
        if !(self.options.records || header.is_control() || matches!(content, Content::Metadata)) {
            return Ok(());
        }
        for record in records::batch::records(bytes) {
            let record = match record {
                Ok(record) if self.options.selects(record.offset.0, record.offset.0) => record,
                Ok(_) => continue,
                Err(error) => {
                    return self.corrupt(depth + 1, vec![("position", json!(position))], &error.to_string());
                }
            };
            let mut fields =
                vec![("offset", json!(record.offset.0)), ("timestamp", json!(record.timestamp.0))];
            let decoded =
                if header.is_control() { decode::control(&record) } else { content.decode(&record) };
            fields.extend(decoded.unwrap_or_else(|| {
                vec![
                    ("key", bytes_json(record.key.as_deref())),
                    ("value", bytes_json(record.value.as_deref())),
                ]
            }));
            if !record.headers.is_empty() {
                let pair = |it: &records::batch::Header| {
                    json!([bytes_json(Some(&it.key)), bytes_json(it.value.as_deref())])
                };
                fields.push(("headers", record.headers.iter().map(pair).collect::<Value>()));
            }
            self.stream.item(depth + 1, "record", fields)?;
        }
        Ok(())
    }

    /// Prints the journal, or `only` one of its files.
    async fn journal<D: Disk>(&mut self, disk: &D, only: Option<&Path>) -> Result<(), Failure> {
        let mut report = log::inspect_journal(disk).await?;
        report.files.retain(|file| only.is_none_or(|only| file.path == only));
        if report.files.is_empty() {
            eprintln_escaped!(
                "tidemark: no journal is in use here; to print records, name a partition's directory"
            );
        }
        for file in report.files {
            self.stream.item(0, "file", vec![("path", json!(file.path.to_string_lossy()))])?;
            let handle = disk.open(&file.path, OpenMode::Read).await?;
            for frame in file.frames {
                let span = |range: &std::ops::Range<u64>| {
                    vec![("position", json!(range.start)), ("size", json!(range.end - range.start))]
                };
                if frame.is_restored {
                    self.corrupt(1, span(&frame.range), "the frame's entries are read from their copy")?;
                }
                self.stream.item(1, "frame", span(&frame.range))?;
                for entry in frame.entries {
                    let partition = entry.partition.map(|name| name.to_string());
                    let mut fields = vec![
                        ("partition", json!(partition)),
                        ("base_offset", json!(entry.offsets.start.0)),
                        ("last_offset", json!(entry.offsets.end.0 - 1)),
                    ];
                    fields.extend(span(&entry.range));
                    if !entry.is_valid {
                        self.corrupt(
                            2,
                            fields,
                            if entry.was_fsynced { "checksum mismatch" } else { "torn write" },
                        )?;
                        continue;
                    }
                    self.stream.item(2, "entry", fields)?;
                    let (mut position, content) =
                        (entry.range.start, Content::of(&partition.unwrap_or_default()));
                    let batches = handle.read_at(position, (entry.range.end - position) as usize).await?;
                    for bytes in split(batches).map_while(Result::ok) {
                        if let Ok(header) = BatchHeader::parse(&bytes) {
                            self.batch(3, position, &header, &bytes, content)?;
                        }
                        position += bytes.len() as u64;
                    }
                }
            }
        }
        match report.lost_frames {
            Some(at) => self.corrupt(0, Vec::new(), &format!("frames are corrupt or missing from {at}")),
            None => Ok(()),
        }
    }
}

fn batch_fields(position: u64, header: &BatchHeader) -> Fields {
    let mut fields = vec![
        ("base_offset", json!(header.base_offset.0)),
        ("last_offset", json!(header.last_offset().0)),
        ("records", json!(header.record_count)),
        ("position", json!(position)),
        ("size", json!(header.total_len())),
        ("leader_epoch", json!(header.leader_epoch.0)),
        ("max_timestamp", json!(header.max_timestamp.0)),
        ("compression", json!(header.compression().name())),
        ("crc", json!(header.crc)),
    ];
    if header.has_producer_id() {
        fields.push(("producer_id", json!(header.producer_id.0)));
        fields.push(("producer_epoch", json!(header.producer_epoch)));
        fields.push(("base_sequence", json!(header.base_sequence)));
    }
    let flags = [
        ("transactional", header.is_transactional()),
        ("control", header.is_control()),
        ("log_append_time", header.timestamp_type() == TimestampType::LogAppendTime),
    ];
    fields.extend(flags.into_iter().filter(|(_, is_set)| *is_set).map(|(name, _)| (name, json!(true))));
    fields.extend(header.delete_horizon().map(|horizon| ("delete_horizon", json!(horizon.0))));
    fields
}

fn aborted(entry: &log::AbortedTransaction) -> Fields {
    vec![
        ("producer_id", json!(entry.producer.0)),
        ("first_offset", json!(entry.first.0)),
        ("last_offset", json!(entry.marker.0)),
        ("last_stable_offset", json!(entry.last_stable.0)),
    ]
}

fn producer((id, producer): (model::ProducerId, &log::producers::Producer)) -> Fields {
    vec![
        ("producer_id", json!(id.0)),
        ("producer_epoch", json!(producer.epoch())),
        ("last_sequence", json!(producer.last_sequence())),
        ("last_offset", json!(producer.last_offset().0)),
        ("timestamp", json!(producer.timestamp().0)),
        ("coordinator_epoch", json!(producer.coordinator_epoch())),
        ("transaction_first_offset", json!(producer.transaction().map(|first| first.0))),
    ]
}
