//! Building blocks for strategies that generate JSON.

use crate::case::Step;
use proptest::collection::{SizeRange, vec};
use proptest::prelude::*;
use proptest::strategy::Union;
use serde_json::{Map, Value};

/// A strategy for a JSON value.
pub type Json = BoxedStrategy<Value>;

/// A strategy for a list of requests.
pub type Steps = BoxedStrategy<Vec<Step>>;

/// Stands for a field that [`fields`] leaves out.
const ABSENT: &str = "(absent)";

/// One of the JSON literals, each with the same probability.
macro_rules! pick {
    ($($value:expr),+ $(,)?) => {
        proptest::strategy::Strategy::boxed(proptest::sample::select(vec![$(serde_json::json!($value)),+]))
    };
}

/// A JSON object with one strategy for each field.
macro_rules! object {
    ($($name:ident: $strategy:expr),* $(,)?) => {
        $crate::areas::values::fields(vec![$((stringify!($name), $strategy)),*])
    };
}

/// The JSON null, for use in `pick!`.
pub const NULL: Value = Value::Null;

/// The function behind `object!`.
pub fn fields(fields: Vec<(&'static str, Json)>) -> Json {
    let (names, strategies): (Vec<_>, Vec<_>) = fields.into_iter().unzip();
    let object =
        move |values: Vec<Value>| names.iter().copied().zip(values).filter(|(_, v)| v != ABSENT).collect();
    strategies.prop_map(object).boxed()
}

/// The fields of several objects in one. A later object overrides an earlier one.
pub fn merged(objects: Vec<Json>) -> Json {
    let fields = |object: Value| object.as_object().cloned().unwrap_or_default();
    objects
        .prop_map(move |objects| Value::Object(objects.into_iter().flat_map(fields).collect::<Map<_, _>>()))
        .boxed()
}

/// A field that is present in `percent` of the cases.
pub fn sometimes(percent: u32, value: Json) -> Json {
    weighted(vec![(100 - percent, pick![ABSENT]), (percent, value)])
}

/// `usual`, or `odd` in `percent` of the cases.
pub fn mostly(usual: Json, percent: u32, odd: Json) -> Json {
    weighted(vec![(100 - percent, usual), (percent, odd)])
}

/// One of the strategies, by weight.
pub fn weighted<T: std::fmt::Debug + 'static>(options: Vec<(u32, BoxedStrategy<T>)>) -> BoxedStrategy<T> {
    Union::new_weighted(options.into_iter().filter(|(weight, _)| *weight > 0).collect()).boxed()
}

/// A JSON array.
pub fn list(element: Json, size: impl Into<SizeRange>) -> Json {
    vec(element, size).prop_map(Value::Array).boxed()
}

/// A JSON array with one element.
pub fn one(element: Json) -> Json {
    list(element, 1)
}

/// A JSON array that usually has one element, and sometimes none or several, which may be equal.
pub fn few(element: Json) -> Json {
    weighted(vec![(14, one(element.clone())), (5, list(element, 2..4)), (1, pick![Vec::<Value>::new()])])
}

/// A flag that is set in `percent` of the cases.
pub fn flag(percent: u32) -> Json {
    sometimes(percent, pick![true])
}

/// The requests of all strategies, in order.
pub fn sequence(parts: Vec<Steps>) -> Steps {
    parts.prop_map(|parts| parts.concat()).boxed()
}

/// The requests of several samples from one strategy.
pub fn repeated(part: Steps, times: impl Into<SizeRange>) -> Steps {
    vec(part, times).prop_map(|parts| parts.concat()).boxed()
}

/// A request at the highest version.
pub fn latest(api: &'static str, body: Json) -> Steps {
    body.prop_map(move |body| vec![Step::new(api, body)]).boxed()
}

/// A request that is the same in every case.
pub fn fixed(api: &'static str, body: Value) -> Steps {
    latest(api, Just(body).boxed())
}

/// The topic `~a`, which most cases create; sometimes another name.
pub fn topic() -> Json {
    weighted(vec![(16, pick!["~a"]), (3, pick!["~b"]), (1, pick!["~missing", "", "~bad name"])])
}

/// A partition index, usually one that exists.
pub fn partition() -> Json {
    weighted(vec![(14, pick![0]), (4, pick![1]), (2, pick![2, 99, -1])])
}

/// A leader epoch for fencing. The partitions of the test are in epoch 0.
pub fn leader_epoch() -> Json {
    sometimes(25, pick![0, 0, 0, 1, -1, -2, 100])
}
