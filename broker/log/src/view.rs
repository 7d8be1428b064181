//! A snapshot of a log's segments, through which readers outside its task open the files.

use crate::evidence::{Action, Defect};
use crate::index::{self, IndexEntry};
use crate::names::{self, segment_file};
use crate::offset_index::{OffsetEntry, SearchStart};
use crate::segment::SealedSegment;
use crate::segment_reader::SegmentReader;
use crate::swap::NewSegment;
use crate::write_buffer::Pieces;
use crate::{Log, ReadError};
use model::Offset;
use runtime::{Disk, DiskError, DiskErrorKind, OpenMode};
use std::path::Path;
use std::sync::Arc;
use sync::Generation;

/// The snapshot.
pub(crate) struct LogView<D: Disk> {
    pub(crate) disk: D,
    pub(crate) dir: Arc<Path>,
    pub(crate) sealed: Arc<Vec<SealedSegment>>,
    pub(crate) active_base: Offset,
    pub(crate) active_size: u64,
    active_file: Option<D::File>,
    /// The end of the active segment, if its file does not have it yet.
    pub(crate) buffered: Option<Pieces>,
    /// New segments whose files are still being renamed.
    swapping: Option<Arc<Vec<NewSegment<D::File>>>>,
    /// Current until a swap gives a segment's name to another file.
    names: Generation,
    /// Whether the log has a segment list.
    pub(crate) is_listed: bool,
    /// Whether files with known defects may be opened.
    opens_damaged: bool,
}

impl<D: Disk> Log<D> {
    pub(crate) fn view(&self) -> LogView<D> {
        LogView {
            disk: self.disk.clone(),
            dir: self.dir.clone(),
            sealed: self.sealed.clone(),
            active_base: self.active.base,
            active_size: self.active.size,
            active_file: self.active.file.clone(),
            buffered: self.buffer.pieces().cloned(),
            swapping: self.compaction.swapping.clone(),
            names: self.compaction.names.clone(),
            is_listed: self.list.is_kept,
            opens_damaged: false,
        }
    }
}

impl<D: Disk> LogView<D> {
    /// The sealed segments, starting with the one that may contain `from`, each with the next segment's base
    /// offset. A segment ends at that offset. Its file may still hold later batches that recovery moved, if a
    /// crash undid the truncation (see `rewrite`).
    pub(crate) fn sealed_from(&self, from: Offset) -> impl Iterator<Item = (SealedSegment, Offset)> + '_ {
        let after = match from >= self.active_base {
            true => self.sealed.len(),
            false => self.sealed.partition_point(|segment| segment.base <= from).saturating_sub(1),
        };
        let segments = &self.sealed[after..];
        let next_bases = segments.iter().skip(1).map(|next| next.base).chain([self.active_base]);
        segments.iter().copied().zip(next_bases)
    }

    /// Returns `opened`, unless a swap has reused segment names since the view was created. A swap does not
    /// affect a file that is already open.
    fn unless_replaced<T>(&self, opened: Result<T, DiskError>) -> Result<T, ReadError> {
        if self.names.is_current() {
            opened.map_err(|it| self.open_error(it))
        } else {
            Err(ReadError::Replaced)
        }
    }

    /// With a segment list, a missing file is not assumed to be deleted. The log's owner checks that.
    pub(crate) fn open_error(&self, error: DiskError) -> ReadError {
        if self.is_listed { ReadError::Disk(error) } else { error.into() }
    }

    /// The view for a verification or a repair.
    pub(crate) fn with_damaged_segments(self) -> LogView<D> {
        LogView { opens_damaged: true, ..self }
    }

    /// The action for the known defect of the segment at `base`.
    fn action(&self, base: Offset) -> Option<Action> {
        let index = self.sealed.binary_search_by_key(&base, |segment| segment.base).ok()?;
        self.sealed[index].action().filter(|_| !self.opens_damaged)
    }

    /// Fails if a file of the segment at `base` could give a wrong result.
    fn check_usable(&self, base: Offset, suffix: &str) -> Result<(), ReadError> {
        self.check_action(base, suffix, self.action(base))
    }

    fn check_action(&self, base: Offset, suffix: &str, action: Option<Action>) -> Result<(), ReadError> {
        let detail = match action {
            Some(Action::ReplaceSegment) => "the segment is missing or has changed",
            Some(Action::RebuildIndexes) if suffix == names::TIME_INDEX => "the index is corrupt",
            _ => return Ok(()),
        };
        let (kind, path) = (DiskErrorKind::Unreadable, segment_file(&self.dir, base, suffix));
        Err(ReadError::Disk(DiskError { kind, op: "read", path, detail: detail.to_owned() }))
    }

    /// The active segment. Its file is opened if the log had closed it.
    pub(crate) async fn active_segment(&self) -> Result<SegmentReader<D::File>, ReadError> {
        let file = match &self.active_file {
            Some(file) => file.clone(),
            None => self.open(self.active_base).await?,
        };
        Ok(SegmentReader::new(file, self.buffered.clone()))
    }

    /// Opens the file of a sealed segment.
    pub(crate) async fn open(&self, base: Offset) -> Result<D::File, ReadError> {
        self.check_usable(base, names::LOG)?;
        match self.swapping(base) {
            Some(swapping) => Ok(swapping.log.clone()),
            None => self.unless_replaced(self.open_by_name(base).await),
        }
    }

    /// As `open`, but the view of a repair too fails on a segment that is missing, has changed or ends early.
    pub(crate) async fn open_undamaged(&self, segment: &SealedSegment) -> Result<D::File, ReadError> {
        let gap = (segment.defect == Some(Defect::Gap)).then_some(Action::ReplaceSegment);
        self.check_action(segment.base, names::LOG, gap.or(segment.action()))?;
        self.open(segment.base).await
    }

    /// Opens the file of a sealed segment. The caller must ensure that no swap replaces it.
    pub(crate) async fn open_by_name(&self, base: Offset) -> Result<D::File, DiskError> {
        self.disk.open(&segment_file(&self.dir, base, names::LOG), OpenMode::Read).await
    }

    /// Opens an index of a segment; `None` when it is missing.
    pub(crate) async fn index<E: IndexEntry>(&self, base: Offset) -> Result<Option<D::File>, ReadError> {
        match self.swapping(base) {
            Some(swapping) => Ok(Some(swapping.index::<E>().clone())),
            None => self.unless_replaced(index::open::<D, E>(&self.disk, &self.dir, base).await),
        }
    }

    /// The last of the first `entries` entries of an index.
    pub(crate) async fn last<E: IndexEntry>(
        &self,
        base: Offset,
        entries: u32,
    ) -> Result<Option<E>, ReadError> {
        self.check_usable(base, E::SUFFIX)?;
        match entries {
            0 => Ok(None),
            _ => Ok(index::last_of(self.index::<E>(base).await?, base, entries).await?),
        }
    }

    fn swapping(&self, base: Offset) -> Option<&NewSegment<D::File>> {
        self.swapping
            .iter()
            .flat_map(|swapping| swapping.iter())
            .find(|swapping| swapping.segment.base == base)
    }

    /// The index entry from which to scan for an offset. `None` means the start of the segment.
    pub(crate) async fn find(
        &self,
        base: Offset,
        start: SearchStart,
        offset: Offset,
    ) -> Result<Option<OffsetEntry>, ReadError> {
        match start {
            SearchStart::At(entry) => Ok(Some(entry)),
            SearchStart::Beginning => Ok(None),
            SearchStart::InFile(_) if self.action(base) == Some(Action::RebuildIndexes) => Ok(None),
            SearchStart::InFile(entries) => {
                let below = |entry: &OffsetEntry| entry.offset <= offset;
                let file = if entries > 0 { self.index::<OffsetEntry>(base).await? } else { None };
                Ok(index::partition_of(file, base, entries, below).await?.1)
            }
        }
    }
}
