//! Starts a node, and fills it with topics, groups, subjects and records.

use crate::Programs;
use crate::broker::{self, Implementation};
use crate::machine::back_page_cache_of;
use crate::registry::loads::{
    Measurement, append_schemas, avro_value, json_value, register, wait_until_ready,
};
use crate::rows::Mode;
use crate::wire::{Connection, Request};
use launcher::Node;
use std::thread;
use std::time::{Duration, Instant};

const CREATE_TOPICS: i16 = 19;
const FIND_COORDINATOR: i16 = 10;
const OFFSET_COMMIT: i16 = 8;
const TOPICS_PER_REQUEST: usize = 500;
const BATCH_BYTES: usize = 100 << 10;
/// The time after which a new topic or a loading coordinator has to accept a request.
const RETRY_TIMEOUT: Duration = Duration::from_secs(120);

#[derive(Clone, Copy)]
pub(super) struct Size {
    pub(super) topics: u64,
    pub(super) groups: u64,
    pub(super) subjects: u64,
    /// The size of the values in each searched topic.
    pub(super) searched_bytes: u64,
}

impl Size {
    pub(super) fn divided_by(self, divisor: u64) -> Size {
        let [topics, groups, subjects, searched_bytes] =
            [self.topics, self.groups, self.subjects, self.searched_bytes].map(|number| number / divisor);
        Size { topics, groups, subjects, searched_bytes }
    }
}

/// The records of a searched topic.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Content {
    Json,
    SmallText,
    Avro,
}

impl Content {
    pub(super) fn topic(self) -> &'static str {
        match self {
            Content::Json => "json-1k",
            Content::SmallText => "text-100",
            Content::Avro => "avro-1k",
        }
    }
}

/// Each topic has one partition, and each group has committed an offset of one topic.
pub(super) fn start(programs: &Programs, size: Size, has_console: bool) -> Measurement<Node> {
    let broker = broker::start_with(Implementation::Tidemark, Mode::PageCache, programs, |node| {
        broker::limit_connections(node);
        node.set(&format!("tidemark.http.console.enable={has_console}"));
    })?;
    wait_until_ready(broker.addr())?;
    let mut connection = Connection::open(broker.addr())?;
    let topics: Vec<String> = (0..size.topics).map(|number| format!("topic-{number}")).collect();
    topics.chunks(TOPICS_PER_REQUEST).try_for_each(|names| create_topics(&mut connection, names))?;
    // The first lookup creates the offsets topic.
    connection.call(&Request::kafka(FIND_COORDINATOR, 0, &string("group-0")))?;
    for (group, topic) in (0..size.groups).zip(topics.iter().cycle()) {
        retry(|| commit(&mut connection, &format!("group-{group}"), topic))?;
    }
    register(broker.addr(), "first")?;
    append_schemas(broker.addr(), size.subjects as u32)?;
    Ok(broker)
}

/// Creates the topic of `content` with about `bytes` of values, and returns the number of its records.
pub(super) fn fill(broker: &Node, content: Content, bytes: u64, programs: &Programs) -> Measurement<u64> {
    let mut connection = Connection::open(broker.addr())?;
    create_topics(&mut connection, &[content.topic().to_owned()])?;
    let value = match content {
        Content::Json => json_value().to_string().into_bytes(),
        Content::SmallText => b"2025-01-31T12:00:00Z INFO Accepted an order of 3 items "
            .iter()
            .copied()
            .cycle()
            .take(100)
            .collect(),
        Content::Avro => avro_value(register(broker.addr(), "avro-1k-value")?),
    };
    let record = |number| (format!("key-{number}").into_bytes(), value.clone());
    let records: Vec<_> = (0..BATCH_BYTES / value.len()).map(record).collect();
    let (request, batches) = (Request::produce(content.topic(), &records), bytes / BATCH_BYTES as u64);
    back_page_cache_of(&programs.scratch, bytes as usize);
    retry(|| Ok(connection.call(&request).map(drop)?))?;
    (1..batches).try_for_each(|_| connection.call(&request).map(drop))?;
    Ok(batches * records.len() as u64)
}

fn create_topics(connection: &mut Connection, names: &[String]) -> Measurement<()> {
    let count = (names.len() as i32).to_be_bytes();
    // One partition, one replica, no assignments and no configs.
    let topic = |name: &String| [string(name), [0, 1, 1, 0, 0, 0, 0].map(i16::to_be_bytes).concat()].concat();
    let topics: Vec<u8> = names.iter().flat_map(topic).collect();
    let (timeout_ms, validate_only) = (25_000_i32.to_be_bytes(), [0]);
    let body = [&count[..], &topics, &timeout_ms, &validate_only].concat();
    let response = connection.call(&Request::kafka(CREATE_TOPICS, 2, &body))?;
    // The correlation id, the throttle time and the count precede each topic's name, error code and message.
    let mut rest = response.get(12..).unwrap_or_default();
    for _ in names {
        let (name, code) = (take_string(&mut rest), take_i16(&mut rest));
        let message = take_string(&mut rest);
        if code != Some(0) {
            return Err(format!("cannot create {name:?}: error code {code:?}, {message:?}").into());
        }
    }
    Ok(())
}

fn commit(connection: &mut Connection, group: &str, topic: &str) -> Measurement<()> {
    let (generation, retention_ms, one) =
        ((-1_i32).to_be_bytes(), (-1_i64).to_be_bytes(), 1_i32.to_be_bytes());
    // Partition 0, offset 0, and no metadata.
    let partition = [0; 14];
    let body =
        [&string(group)[..], &generation, &string(""), &retention_ms, &one, &string(topic), &one, &partition];
    match connection
        .call(&Request::kafka(OFFSET_COMMIT, 2, &body.concat()))?
        .last_chunk()
        .copied()
        .map(i16::from_be_bytes)
    {
        Some(0) => Ok(()),
        code => Err(format!("OffsetCommit failed with the error code {code:?}").into()),
    }
}

fn retry(mut attempt: impl FnMut() -> Measurement<()>) -> Measurement<()> {
    let began = Instant::now();
    loop {
        match attempt() {
            Err(_) if began.elapsed() < RETRY_TIMEOUT => thread::sleep(Duration::from_millis(20)),
            result => return result,
        }
    }
}

fn string(text: &str) -> Vec<u8> {
    [&(text.len() as i16).to_be_bytes(), text.as_bytes()].concat()
}

fn take_i16(bytes: &mut &[u8]) -> Option<i16> {
    Some(i16::from_be_bytes(bytes.split_off(..2)?.try_into().ok()?))
}

fn take_string(bytes: &mut &[u8]) -> Option<String> {
    let length = usize::try_from(take_i16(bytes)?).ok()?;
    Some(String::from_utf8_lossy(bytes.split_off(..length)?).into_owned())
}
