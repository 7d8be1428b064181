//! Writes consumed records in a file format, decoded by their schemas.

use crate::error::ApiError;
use crate::rest::schemas::{SchemaCache, Side};
use crate::rest::yielder::Yielder;
use crate::session::Session;
use client::consumer::Consumed;
use formats::{Exported, Field, Format, WriteOptions, Writer};
use schema::Schema;
use std::borrow::Cow;

pub(super) struct Encoder {
    writer: Writer,
    schemas: SchemaCache,
    /// Whether keys are written, and so need their schemas.
    has_keys: bool,
    /// Whether data that does not match its schema is written as if it had none. CSV has no columns for it.
    allows_raw: bool,
    yielder: Yielder,
}

impl Encoder {
    pub fn new(session: &Session, format: Format, options: WriteOptions) -> Encoder {
        Encoder {
            has_keys: options.metadata.key,
            allows_raw: format != Format::Csv,
            writer: Writer::new(format, options),
            schemas: SchemaCache::new(session),
            yielder: Yielder::default(),
        }
    }

    /// Forgets which ids were unknown, because they may have been registered since.
    pub fn refresh(&mut self, session: &Session) {
        self.schemas = SchemaCache::new(session);
    }

    /// Adds the record's fields to a CSV header that has not been written yet.
    pub async fn preview(&mut self, record: &Consumed) -> Result<(), ApiError> {
        let schemas = self.schemas(record).await?;
        with_exported(record, &schemas, |exported| self.writer.preview(exported));
        self.yielder.processed(record.memory_bytes()).await;
        Ok(())
    }

    pub async fn write(&mut self, record: &Consumed, out: &mut Vec<u8>) -> Result<(), ApiError> {
        let ([key, value], before) = (self.schemas(record).await?, out.len());
        let mut write =
            |schemas| with_exported(record, &schemas, |exported| self.writer.write(exported, out));
        let mut written = write([key.clone(), value.clone()]);
        // A key that is a number may look like a schema's id, and one bad record must not block the others.
        for schemas in [[None, value], [key, None], [None, None]] {
            if written.is_err() && self.allows_raw {
                written = write(schemas);
            }
        }
        written.map_err(|cause| {
            let hint = if cause.needs_columns() { " (see ?columns=)" } else { "" };
            let Consumed { topic, partition, offset, .. } = record;
            ApiError::coded(42206, format!("{topic}-{partition} at offset {offset}: {cause}{hint}"))
        })?;
        self.yielder.processed(out.len() - before).await;
        Ok(())
    }

    pub fn finish(&mut self, out: &mut Vec<u8>) {
        self.writer.finish(out);
    }

    async fn schemas(&mut self, record: &Consumed) -> Result<[Option<Schema>; 2], ApiError> {
        let key = if self.has_keys { self.schemas.unframe(record, Side::Key).await? } else { None };
        let value = self.schemas.unframe(record, Side::Value).await?;
        Ok([key, value].map(|framed| framed.map(|framed| framed.schema)))
    }
}

fn with_exported<T>(
    record: &Consumed,
    [key, value]: &[Option<Schema>; 2],
    use_it: impl FnOnce(&Exported<'_>) -> T,
) -> T {
    let names: Vec<Cow<'_, str>> =
        record.headers.iter().map(|(name, _)| String::from_utf8_lossy(name)).collect();
    let headers: Vec<_> =
        names.iter().zip(&record.headers).map(|(name, (_, value))| (&**name, value.as_deref())).collect();
    use_it(&Exported {
        partition: record.partition,
        offset: record.offset,
        timestamp: record.timestamp_ms,
        key: Field { bytes: record.key.as_deref(), schema: key.as_ref() },
        value: Field { bytes: record.value.as_deref(), schema: value.as_ref() },
        headers: &headers,
    })
}
