//! Checks that bytes are a message of a given type, in one pass and without building the message.
//!
//! The check is stricter than a Protobuf parser, which keeps what it does not understand as unknown fields. A
//! payload names the schema that wrote it, so a field that this schema lacks means that the name is wrong.

use std::collections::{BTreeMap, BTreeSet};

use prost_reflect::{Cardinality, DescriptorPool, EnumDescriptor, Kind, MessageDescriptor, Syntax};

use super::wire::{self, Declared, Item};
use crate::DataError;

/// The numbers of the required fields of each message that has any. With this table, an empty message costs
/// the same however many fields its type declares.
pub(super) struct RequiredFields(BTreeMap<String, Vec<u32>>);

impl RequiredFields {
    pub(super) fn of(pool: &DescriptorPool) -> RequiredFields {
        let entries = pool.all_messages().filter_map(|message| {
            let required = message.fields().filter(|field| field.cardinality() == Cardinality::Required);
            let numbers: Vec<u32> = required.map(|field| field.number()).collect();
            (!numbers.is_empty()).then(|| (message.full_name().to_owned(), numbers))
        });
        RequiredFields(entries.collect())
    }

    fn numbers(&self, message: &MessageDescriptor) -> &[u32] {
        self.0.get(message.full_name()).map_or(&[], Vec::as_slice)
    }

    /// Rejects a message that lacks a required field.
    pub(super) fn check(
        &self,
        message: &MessageDescriptor,
        has: &dyn Fn(u32) -> bool,
    ) -> Result<(), DataError> {
        let missing = self.numbers(message).iter().find(|number| !has(**number));
        match missing.and_then(|number| message.get_field(*number)) {
            Some(field) => Err(DataError::new("the required field is missing").in_field(field.name())),
            None => Ok(()),
        }
    }
}

/// Checks `bytes`, which have `depth` messages around them.
pub(super) fn message(
    required: &RequiredFields,
    declared: &MessageDescriptor,
    mut bytes: &[u8],
    depth: usize,
) -> Result<(), DataError> {
    wire::check_depth(depth)?;
    let has_required = !required.numbers(declared).is_empty();
    let mut present = BTreeSet::new();
    while !bytes.is_empty() {
        let (number, item) = wire::read_field(&mut bytes)?;
        let Some(field) = Declared::find(declared, number) else {
            return Err(DataError::new(format!("{} has no field number {number}", declared.full_name())));
        };
        let checked = field.each_value(item, &mut |item| value(required, &field.kind, item, depth));
        checked.map_err(|error| error.in_field(field.name()))?;
        if has_required {
            present.insert(number);
        }
    }
    required.check(declared, &|number| present.contains(&number))
}

fn value(required: &RequiredFields, kind: &Kind, item: Item<'_>, depth: usize) -> Result<(), DataError> {
    match kind {
        Kind::String => item.text().map(drop),
        Kind::Message(inner) => message(required, inner, item.bytes(), depth + 1),
        Kind::Enum(declared) => enum_number(declared, item.bits() as i32),
        _ => Ok(()),
    }
}

/// Rejects a number that a proto2 enum does not declare. A proto3 enum accepts any number.
pub(super) fn enum_number(declared: &EnumDescriptor, number: i32) -> Result<(), DataError> {
    if declared.get_value(number).is_none() && declared.parent_file().syntax() == Syntax::Proto2 {
        return Err(DataError::new(format!("{} has no value {number}", declared.full_name())));
    }
    Ok(())
}

#[cfg(test)]
#[path = "validate_test.rs"]
mod tests;
