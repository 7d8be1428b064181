//! Chooses a file of a data directory, and damages it.

use bytes::Bytes;
use records::batch::{self, BatchHeader, HEADER_LEN};
use sim_checkers::checkers::records::Harm;
use sim_checkers::oracle::metadata;
use sim_runtime::disk::{DiskControl, Snapshot};
use sim_runtime::random::Stream;
use sim_scenario::scenario::damage::{Change, DamagedFile};
use std::ops::Range;
use std::path::{Path, PathBuf};

/// The unit in which a bad sector fails reads through the page cache.
const PAGE: usize = 4096;

/// A file that can be damaged.
#[derive(Clone)]
pub(super) struct Target {
    /// The position of its disk.
    pub(super) disk: usize,
    /// Empty for a file of the log directory itself.
    pub(super) dir: String,
    pub(super) path: PathBuf,
    pub(super) file: DamagedFile,
    /// Never empty. They are the backup's if the file is to be restored.
    contents: Bytes,
    /// The offsets of the segment that the file belongs to, or all offsets.
    offsets: Range<i64>,
    /// Whether the segment list has that segment.
    is_listed: bool,
}

/// A closed segment before and after its damage.
pub(super) struct Backup {
    pub(super) target: Target,
    damaged: Option<Bytes>,
}

impl Backup {
    /// Call it after the damage.
    pub(super) fn of(target: Target, disk: &DiskControl) -> Backup {
        Backup { damaged: disk.live().read(&target.path), target }
    }

    /// Restores the segment, unless its broker has repaired or removed it.
    pub(super) fn restore(&self, disk: &DiskControl) {
        let (live, Target { dir, path, offsets, contents, .. }) = (disk.live(), &self.target);
        if is_listed(&live, dir, offsets.start) && live.read(path) == self.damaged {
            disk.overwrite(path, contents.clone());
        }
    }
}

/// The files of one kind, in order. With a backup, those of its files that the disk no longer has unchanged.
pub(super) fn list(disks: &[DiskControl], backups: Option<&[Snapshot]>, kind: DamagedFile) -> Vec<Target> {
    let on_disk = |index: usize| list_on(index, &disks[index].live(), backups.map(|it| &it[index]), kind);
    (0..disks.len()).flat_map(on_disk).collect()
}

fn list_on(index: usize, disk: &Snapshot, backup: Option<&Snapshot>, kind: DamagedFile) -> Vec<Target> {
    let segments =
        disk.files().filter_map(|(path, _)| split(path)).filter(|(_, name)| name.ends_with(".log"));
    let segments = Vec::from_iter(segments.filter_map(|(dir, name)| Some((dir, base_offset(name)?))));
    let source = backup.unwrap_or(disk);
    let target = |(path, _): (&Path, u64)| {
        let (dir, name) = split(path)?;
        let offsets = base_offset(name).map_or(0..i64::MAX, |base| {
            base..segments.iter().find(|next| next.0 == dir && next.1 > base).map_or(i64::MAX, |next| next.1)
        });
        kind_of(dir, name, offsets.end == i64::MAX).filter(|own| *own == kind)?;
        let contents = source.read(path).filter(|bytes| !bytes.is_empty())?;
        let is_restorable =
            || disk.dirs().any(|it| it == Path::new(dir)) && disk.read(path).as_ref() != Some(&contents);
        (backup.is_none() || is_restorable()).then(|| Target {
            disk: index,
            dir: dir.into(),
            path: path.into(),
            file: kind,
            contents,
            is_listed: is_listed(disk, dir, offsets.start),
            offsets,
        })
    };
    source.files().filter_map(target).collect()
}

fn is_listed(disk: &Snapshot, dir: &str, base: i64) -> bool {
    let list = disk.read(&Path::new(dir).join("segment-list.deleted")).unwrap_or_default();
    String::from_utf8_lossy(&list).contains(&format!("segment {base} "))
}

/// The end offset of the log in `dir`, whose last segment must be intact.
pub(super) fn log_end(disks: &[DiskControl], dir: &str) -> Option<i64> {
    let end_on = |disk: &DiskControl| {
        let disk = disk.live();
        let segments = disk.files().filter_map(|(path, _)| {
            let (_, name) = split(path).filter(|(own, name)| *own == dir && name.ends_with(".log"))?;
            Some((base_offset(name)?, path))
        });
        let (base, path) = segments.max()?;
        let last = batch::split(disk.read(path)?).map_while(Result::ok).last();
        Some(last.and_then(|it| BatchHeader::parse(&it).ok()).map_or(base, |it| it.next_offset().0))
    };
    disks.iter().filter_map(end_on).max()
}

/// Chooses a directory, and then its first file, its last one or any.
pub(super) fn choose(mut targets: Vec<Target>, stream: &mut Stream) -> Option<Target> {
    let mut dirs = Vec::from_iter(targets.iter().map(|it| it.dir.clone()));
    dirs.dedup();
    let dir = stream.pick(&dirs)?;
    targets.retain(|it| it.dir == *dir);
    let any = stream.index(targets.len());
    Some(targets.swap_remove([0, targets.len() - 1, any, any, any][stream.index(5)]))
}

fn split(path: &Path) -> Option<(&str, &str)> {
    Some((path.parent()?.to_str()?, path.file_name()?.to_str()?))
}

fn base_offset(name: &str) -> Option<i64> {
    name.split_once('.')?.0.parse().ok()
}

fn kind_of(dir: &str, name: &str, is_last: bool) -> Option<DamagedFile> {
    if dir.is_empty() {
        let is_marker = name.starts_with('.') && !name.starts_with(".tidemark-reserve-");
        return (is_marker || name.ends_with("-checkpoint")).then_some(DamagedFile::Checkpoint);
    }
    Some(match name.rsplit('.').next()? {
        _ if dir.starts_with(metadata::DIR) => DamagedFile::MetadataLog,
        "log" if is_last => DamagedFile::ActiveSegment,
        "log" => DamagedFile::ClosedSegment,
        "index" | "timeindex" => DamagedFile::Index,
        "txnindex" => DamagedFile::TransactionIndex,
        "snapshot" => DamagedFile::ProducerSnapshot,
        "leader-epoch-checkpoint" => DamagedFile::LeaderEpochs,
        "deleted" if name.starts_with("segment-list") => DamagedFile::SegmentList,
        "metadata" => DamagedFile::PartitionMetadata,
        _ => return None,
    })
}

impl Target {
    /// What its damage does to a replica.
    pub(super) fn harm(&self) -> Harm {
        Harm::Damaged(match self.file {
            DamagedFile::ClosedSegment if self.is_listed => self.offsets.clone(),
            // A start reads the segments that are not listed, and gives up the log from a defect on.
            DamagedFile::ClosedSegment | DamagedFile::ActiveSegment => self.offsets.start..i64::MAX,
            DamagedFile::Index | DamagedFile::Checkpoint => 0..0,
            _ => 0..i64::MAX,
        })
    }

    /// Damages the file, and returns a description.
    pub(super) fn damage(&self, disk: &DiskControl, change: Change, stream: &mut Stream) -> String {
        let at = self.position(change, stream);
        self.damage_at(disk, change, at, stream)
    }

    /// The offsets and the bytes of each batch of a segment.
    pub(super) fn batches(&self) -> Vec<(Range<i64>, Range<usize>)> {
        let (batches, mut end) = (batch::split(self.contents.clone()).map_while(Result::ok), 0);
        let ranges = batches.map_while(|batch| BatchHeader::parse(&batch).ok()).map(|header| {
            end += header.total_len();
            (header.base_offset.0..header.next_offset().0, end - header.total_len()..end)
        });
        ranges.collect()
    }

    /// Damages the records of the batch with this offset, if the segment has it. Returns a description, and
    /// the offsets of all batches that the damage reaches.
    pub(super) fn damage_batch(
        &self,
        offset: i64,
        (disk, change): (&DiskControl, Change),
        stream: &mut Stream,
    ) -> Option<(String, Range<i64>)> {
        let batches = self.batches();
        let (_, bytes) = batches.iter().find(|(offsets, _)| offsets.contains(&offset))?;
        let at = stream.between((bytes.start + HEADER_LEN) as u64, bytes.end as u64 - 1) as usize;
        let damaged = match change {
            Change::FlipBit => at..at + 1,
            Change::BadSector => at / PAGE * PAGE..(at + 1).next_multiple_of(PAGE),
            Change::Delete => 0..usize::MAX,
            _ => at..usize::MAX,
        };
        let reached = batches.iter().filter(|(_, it)| it.start < damaged.end && damaged.start < it.end);
        let lost = reached.map(|(offsets, _)| offsets.clone()).reduce(|first, last| first.start..last.end)?;
        Some((self.damage_at(disk, change, at, stream), lost))
    }

    fn damage_at(&self, disk: &DiskControl, change: Change, at: usize, stream: &mut Stream) -> String {
        let (mut bytes, name) = (self.contents.to_vec(), self.path.display());
        let what = match change {
            Change::FlipBit => {
                bytes[at] ^= 1 << stream.below(8);
                format!("a bit of byte {at} of {name} was flipped")
            }
            Change::ZeroEnd => {
                bytes[at..].fill(0);
                format!("{name} was zeroed from byte {at}")
            }
            Change::Shorten => {
                bytes.truncate(at);
                format!("{name} was shortened to {at} bytes")
            }
            Change::Restore => format!("an earlier {name} was restored"),
            Change::Delete if self.file == DamagedFile::ClosedSegment && stream.below(2) == 0 => {
                let (live, stem) = (disk.live(), self.path.with_extension(""));
                live.files().filter(|(it, _)| it.with_extension("") == stem).for_each(|(it, _)| {
                    disk.delete(it);
                });
                return format!("{}.* were deleted", stem.display());
            }
            Change::Delete => {
                disk.delete(&self.path);
                return format!("{name} was deleted");
            }
            Change::BadSector => {
                disk.make_unreadable(&self.path, at as u64);
                return format!("byte {at} of {name} became unreadable");
            }
        };
        disk.overwrite(&self.path, bytes.into());
        what
    }

    /// Half of the positions in a segment are where a batch's checksum helps least: between two batches, or
    /// for a flipped bit in a header.
    fn position(&self, change: Change, stream: &mut Stream) -> usize {
        let any = stream.index(self.contents.len());
        if self.path.extension() != Some("log".as_ref()) || stream.below(2) == 0 {
            return any;
        }
        let Some((_, bytes)) = self.batches().into_iter().find(|(_, it)| it.contains(&any)) else {
            return any;
        };
        bytes.start + if change == Change::FlipBit { stream.index(HEADER_LEN) } else { 0 }
    }
}
