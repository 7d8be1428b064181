//! Reads the rows of a CSV file in batches: it observes all rows of a batch, and then converts them.

use super::class::Class;
use super::layout::Search;
use super::notices::{Spell, notices};
use super::readings::Evidence;
use super::report;
use super::rows::{Cell, Cells};
use super::table::{Buffers, Row, Table};
use crate::convert::Converter;
use crate::error::{ImportError, Position};
use crate::import::{ColumnReport, HeaderReport, Record};
use crate::import_options::ImportOptions;
use crate::text::Text;
use std::collections::VecDeque;
use std::ops::Range;

/// The cells of a batch, in 8 MiB. They may resolve an ambiguous cell before them.
const BATCH_CELLS_MAX: usize = (8 << 20) / size_of::<Cell>();
/// The same limit where the importer can restart instead. A small batch stays in the processor's cache.
const RESTARTABLE_BATCH_CELLS_MAX: usize = 4096;

pub(crate) struct CsvReader {
    search: Search,
    table: Option<Table>,
    /// What an earlier pass has shown about the columns.
    evidence: Vec<Evidence>,
    cells: Cells,
    /// The rows of the batch that are not converted yet.
    rows: VecDeque<Range<usize>>,
    /// The number of observed rows.
    row_count: u64,
    batch_cells_max: usize,
    null_marker: Option<String>,
    allows_short_rows: bool,
    /// The error that follows the batch.
    failed: Option<ImportError>,
    buffers: Buffers,
}

impl CsvReader {
    pub(crate) fn new(options: &ImportOptions) -> CsvReader {
        CsvReader {
            search: Search::new(options),
            table: None,
            evidence: Vec::new(),
            cells: Cells::default(),
            rows: VecDeque::new(),
            row_count: 0,
            batch_cells_max: if options.can_restart { RESTARTABLE_BATCH_CELLS_MAX } else { BATCH_CELLS_MAX },
            null_marker: options.null_marker.clone(),
            allows_short_rows: options.allows_short_rows,
            failed: None,
            buffers: Buffers::default(),
        }
    }

    /// Starts again, with what the rows so far have shown.
    pub(crate) fn rewind(&mut self, options: &ImportOptions) {
        let evidence = self.table.take().map(|table| table.readings.evidence).unwrap_or_default();
        *self = CsvReader { evidence, ..CsvReader::new(options) };
    }

    pub(crate) fn next(
        &mut self,
        text: &mut Text,
        options: &ImportOptions,
        converter: &Converter,
    ) -> Result<Option<Record>, ImportError> {
        if self.table.is_none() {
            let Some(layout) = self.search.find(text, options)? else { return Ok(None) };
            self.table = Some(Table::new(layout, options, std::mem::take(&mut self.evidence))?);
        }
        if self.rows.is_empty() && self.failed.is_none() {
            self.read_batch(text, true);
        }
        let (Some(range), Some(table)) = (self.rows.pop_front(), &self.table) else {
            return self.failed.take().map_or(Ok(None), Err);
        };
        let row = Row { cells: &self.cells.all[range], all: &self.cells, source: text.rest() };
        table.record(row, options, converter, &mut self.buffers).map(Some).map_err(|error| table.named(error))
    }

    /// Observes the available rows without converting them. Returns whether no more rows can follow.
    pub(crate) fn survey(&mut self, text: &mut Text) -> bool {
        self.failed = None;
        loop {
            self.read_batch(text, false);
            if self.failed.is_some() || self.rows.is_empty() {
                return self.failed.is_some() || text.has_ended() != Ok(false);
            }
        }
    }

    pub(crate) fn header(&self) -> Option<HeaderReport> {
        report::header(self.table.as_ref()?)
    }

    pub(crate) fn columns(&self) -> Vec<ColumnReport> {
        self.table.as_ref().map(report::columns).unwrap_or_default()
    }

    pub(crate) fn notices(&self, spell: Spell<'_>, names_header: bool) -> Vec<String> {
        self.table.as_ref().map(|table| notices(table, spell, names_header)).unwrap_or_default()
    }

    /// Replaces the batch. With `decides`, it ends before a row that changes the values of earlier batches.
    fn read_batch(&mut self, text: &mut Text, decides: bool) {
        let Some(table) = &mut self.table else { return };
        self.cells.clear();
        self.rows.clear();
        table.layout.body.consume(text);
        // After a restart the evidence is complete, so no row changes a reading.
        if self.row_count > 0 {
            table.readings.mark_returned();
        }
        while self.cells.all.len() < self.batch_cells_max {
            let mut range = match table.layout.body.next(text, &mut self.cells) {
                Ok(Some(range)) => range,
                Ok(None) => return,
                Err(error) => return self.failed = Some(table.named(error)),
            };
            if self.cells.all[range.clone()].iter().all(Cell::is_empty) {
                self.cells.all.truncate(range.start);
                continue;
            }
            let mut first_new = None;
            for (index, (at, column)) in range.clone().zip(&table.header.columns).enumerate() {
                let cell = self.cells.all[at];
                let cell_text = self.cells.text(&cell, text.rest());
                let is_null =
                    cell.is_empty() || (!cell.is_quoted && self.null_marker.as_deref() == Some(cell_text));
                let mut class =
                    if is_null { Class::NONE } else { table.readings.classify(index, column, cell_text) };
                if column.is_index {
                    let number = cell_text.parse::<u64>().ok();
                    class |= Class::NOT_FROM_0.when(number != Some(self.row_count))
                        | Class::NOT_FROM_1.when(number != Some(self.row_count + 1));
                }
                self.cells.all[at].class = class;
                if is_null {
                    self.cells.all[at].clear();
                }
                if table.readings.observe(index, class, cell.line) {
                    first_new.get_or_insert(index);
                }
            }
            self.row_count += 1;
            if let (true, Some(first_new)) = (decides, first_new)
                && let Err((index, problem)) = table.readings.update(&table.header)
            {
                // The cause is in the changed column, unless another column has shown another separator.
                let shows_cause =
                    range.len() > index && !self.cells.all[range.start + index].class.has(Class::AMBIGUOUS);
                let index = if shows_cause { index } else { first_new };
                let cell = &self.cells.all[range.start + index];
                let position = Position { line: cell.line, column: index as u64 + 1 };
                return self.failed =
                    Some(table.named(problem(self.cells.text(cell, text.rest())).at(position)));
            }
            if decides && self.allows_short_rows {
                range = self.cells.pad(range, table.header.columns.len());
            }
            self.rows.push_back(range);
        }
    }
}

#[cfg(test)]
#[path = "reader_test.rs"]
mod tests;
