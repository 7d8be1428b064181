//! Checks that the schema ID in a record means the same schema for the readers of the target.

use crate::consumer::Consumed;
use futures_util::future::BoxFuture;
use schema::Schema;
use schema::wire::{self, KEY_SCHEMA_HEADER, SchemaKey, VALUE_SCHEMA_HEADER};
use std::collections::BTreeMap;

/// The IDs whose result is kept. Binary data can begin with any number of them.
const CACHED_MAX: usize = 100_000;

/// One of the two clusters of a copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CopySide {
    /// The cluster that is read.
    Source,
    /// The cluster that is written.
    Target,
}

/// The schema registries of both clusters.
pub trait SchemaSource: Send {
    /// The schema that a reader of `subject` gets for an ID, or `None` if the registry has none.
    fn schema<'a>(
        &'a mut self,
        side: CopySide,
        id: i32,
        subject: &'a str,
    ) -> BoxFuture<'a, Result<Option<Schema>, String>>;
}

pub(super) struct SchemaCheck<'a> {
    registries: &'a mut dyn SchemaSource,
    topics: [String; 2],
    /// By part and ID. An ID that means something else at the target has the source's schema and the message.
    known: BTreeMap<(&'static str, i32), Option<(Schema, &'static str)>>,
}

impl<'a> SchemaCheck<'a> {
    pub fn new(registries: &'a mut dyn SchemaSource, from: &str, to: &str) -> SchemaCheck<'a> {
        SchemaCheck { registries, topics: [from.to_owned(), to.to_owned()], known: BTreeMap::new() }
    }

    /// A GUID needs no check, because it is the hash of its schema.
    pub async fn check(&mut self, records: &[Consumed]) -> Result<(), String> {
        for record in records {
            for (part, header, bytes) in
                [("key", KEY_SCHEMA_HEADER, &record.key), ("value", VALUE_SCHEMA_HEADER, &record.value)]
            {
                let header = record
                    .headers
                    .iter()
                    .rfind(|it| it.0 == header.as_bytes())
                    .and_then(|it| it.1.as_deref());
                let unframed = bytes.as_ref().and_then(|bytes| wire::unframe(header, bytes).ok());
                let Some((SchemaKey::Id(id @ 1..), payload)) = unframed else { continue };
                if !self.known.contains_key(&(part, id)) {
                    self.look_up(part, id).await?;
                }
                // Bytes that do not match the source's schema only happen to begin like an ID.
                if let Some((schema, difference)) = &self.known[&(part, id)]
                    && schema.validate(&payload).is_ok()
                {
                    let Consumed { topic, partition, offset, .. } = record;
                    return Err(format!(
                        "the {part} of {topic}-{partition} at offset {offset} has schema ID {id}, which {difference} at \
                         the target: import the schema there under the same ID"
                    ));
                }
            }
        }
        Ok(())
    }

    async fn look_up(&mut self, part: &'static str, id: i32) -> Result<(), String> {
        let [from, to] = self.topics.each_ref().map(|topic| format!("{topic}-{part}"));
        let failed =
            |side: &'static str| move |why| format!("cannot look up schema ID {id} at the {side}: {why}");
        let mut difference = None;
        if let Some(own) =
            self.registries.schema(CopySide::Source, id, &from).await.map_err(failed("source"))?
        {
            difference =
                match self.registries.schema(CopySide::Target, id, &to).await.map_err(failed("target"))? {
                    None => Some((own, "is not registered")),
                    Some(theirs) => (!own.is_same_as(&theirs)).then_some((own, "means another schema")),
                };
        }
        if self.known.len() >= CACHED_MAX {
            self.known.clear();
        }
        self.known.insert((part, id), difference);
        Ok(())
    }
}
