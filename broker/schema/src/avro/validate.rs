//! Checks that a payload is one value of a schema. This runs in the produce path, so it allocates only for an
//! error.

use super::AvroSchema;
use super::cursor::{Blocks, Cursor};
use super::types::{Kind, Type, TypeId};
use crate::{BatchBudget, DataError};

pub(super) fn validate(
    schema: &AvroSchema,
    payload: &[u8],
    batch: &mut BatchBudget,
) -> Result<(), DataError> {
    let mut cursor = Cursor::new(payload);
    batch.spend(payload.len(), cursor.budget.left(), |budget| {
        std::mem::swap(budget, &mut cursor.budget);
        let skipped = skip(&schema.types, schema.root, &mut cursor, 0);
        std::mem::swap(budget, &mut cursor.budget);
        skipped
    })?;
    cursor.finish()
}

fn skip(types: &[Type], id: TypeId, cursor: &mut Cursor<'_>, depth: usize) -> Result<(), DataError> {
    cursor.budget.enter_value(1, depth)?;
    match &types[id].kind {
        Kind::Null => {}
        Kind::Boolean => _ = cursor.boolean()?,
        Kind::Int => _ = cursor.int()?,
        Kind::Long => _ = cursor.long()?,
        Kind::Float => _ = cursor.take(4)?,
        Kind::Double => _ = cursor.take(8)?,
        Kind::Bytes => _ = cursor.bytes()?,
        Kind::String => _ = cursor.string()?,
        Kind::Fixed(size) => _ = cursor.take(*size)?,
        Kind::Enum(symbols) => _ = cursor.symbol(symbols)?,
        Kind::Union(branches) => skip(types, cursor.branch(branches)?, cursor, depth)?,
        Kind::Array(item) => {
            let (mut blocks, mut index) = (Blocks::default(), 0);
            while cursor.has_item(&mut blocks)? {
                skip(types, *item, cursor, depth + 1).map_err(|error| error.in_item(index))?;
                index += 1;
            }
        }
        Kind::Map(value) => {
            let mut blocks = Blocks::default();
            while cursor.has_item(&mut blocks)? {
                let key = cursor.string()?;
                skip(types, *value, cursor, depth + 1).map_err(|error| error.in_field(key))?;
            }
        }
        Kind::Record(record) => {
            for field in &record.fields {
                skip(types, field.type_id, cursor, depth + 1).map_err(|error| error.in_field(&field.name))?;
            }
        }
    }
    Ok(())
}

#[cfg(test)]
#[path = "validate_test.rs"]
mod tests;
