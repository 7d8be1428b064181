//! Checks the defaults of fields as Java does: a union's default may fit any branch, and every string fits an
//! enum or a fixed type.

use serde_json::Value;

use super::resolve::Resolved;
use super::types::{Kind, Type, TypeId};
use crate::ParseError;
use crate::budget::Budget;
use crate::error::shorten;
use crate::limits::MAX_AVRO_DEFAULT_STEPS;

pub(super) fn check(resolved: &Resolved) -> Result<(), ParseError> {
    let mut checker = Checker { types: &resolved.types, budget: Budget::new(MAX_AVRO_DEFAULT_STEPS) };
    for owner in &resolved.types[resolved.first_own..] {
        let Kind::Record(record) = &owner.kind else { continue };
        for field in &record.fields {
            let Some((_, default)) = &field.default else { continue };
            let expected = &resolved.types[field.type_id];
            let is_not_finite = matches!(expected.kind, Kind::Float | Kind::Double)
                && matches!(default.as_str(), Some("NaN" | "Infinity" | "-Infinity"));
            if is_not_finite || checker.fits(field.type_id, default, 0) {
                continue;
            }
            if checker.budget.is_exhausted() {
                return Err(ParseError::Limit {
                    what: "steps to check defaults",
                    limit: MAX_AVRO_DEFAULT_STEPS,
                });
            }
            return Err(ParseError::Invalid(format!(
                "the default {} of the field {:?} of {} does not fit its type, {}",
                shorten(&default.to_string()),
                field.name,
                owner.describe(),
                expected.describe()
            )));
        }
    }
    Ok(())
}

struct Checker<'a> {
    types: &'a [Type],
    budget: Budget,
}

impl Checker<'_> {
    fn fits(&mut self, id: TypeId, value: &Value, depth: usize) -> bool {
        if self.budget.enter_value(1, depth).is_err() {
            return false;
        }
        match (&self.types[id].kind, value) {
            (Kind::Null, Value::Null)
            | (Kind::Boolean, Value::Bool(_))
            | (Kind::Float | Kind::Double, Value::Number(_))
            | (Kind::String | Kind::Bytes | Kind::Fixed(_) | Kind::Enum(_), Value::String(_)) => true,
            (Kind::Int, _) => value.as_i64().is_some_and(|value| i32::try_from(value).is_ok()),
            (Kind::Long, _) => value.is_i64(),
            (Kind::Array(id), Value::Array(items)) => {
                items.iter().all(|item| self.fits(*id, item, depth + 1))
            }
            (Kind::Map(id), Value::Object(map)) => map.values().all(|item| self.fits(*id, item, depth + 1)),
            (Kind::Union(branches), _) => branches.iter().any(|&branch| self.fits(branch, value, depth)),
            (Kind::Record(record), Value::Object(members)) => record.fields.iter().all(|field| {
                let value = members.get(&field.name).or(field.default.as_ref().map(|(_, value)| value));
                value.is_some_and(|value| self.fits(field.type_id, value, depth + 1))
            }),
            _ => false,
        }
    }
}
