//! An instance's subscription: its topics or its pattern, and its membership in the group.

use crate::error::ApiError;
use crate::rest::admin::{Admin, check_topic_name};
use crate::rest::yielder::Yielder;
use crate::rest::{error, reader};
use crate::session::Session;
use client::consumer::ConsumerConfig;
use client::group::{Change, GroupConfig, Member, MemberError};
use model::time::{Duration, Instant};
use regex_lite::{Regex, RegexBuilder};
use std::collections::BTreeSet;

/// Maximum number of topics in one subscription or assignment.
const TOPICS_MAX: usize = 1_000;
/// Maximum size of a compiled pattern. With the length of a name, it bounds the time of a match.
const PATTERN_BYTES_MAX: usize = 64 << 10;
/// The interval at which reads match a pattern against the topics again.
const PATTERN_AGE_MAX: Duration = Duration::from_secs(5);
const LEAVE_TIMEOUT: Duration = Duration::from_secs(5);
/// The length of one poll for an assignment change.
const POLL_TIMEOUT: Duration = Duration::from_secs(30);

/// The topics of a subscription.
pub(super) struct Topics {
    /// With a pattern, the topics that matched it last.
    pub names: BTreeSet<String>,
    pub pattern: Option<Regex>,
    /// The time from which the pattern is matched again.
    match_at: Instant,
}

impl Topics {
    pub fn named(names: Vec<String>) -> Result<Topics, ApiError> {
        names.iter().try_for_each(|name| check_topic_name(name))?;
        let names = BTreeSet::from_iter(names);
        check_topic_count(names.len())?;
        Ok(Topics { names, pattern: None, match_at: Instant::default() })
    }

    /// As in Kafka's consumer, the pattern must match a whole name.
    pub fn matching(pattern: &str) -> Result<Topics, ApiError> {
        let compile = |pattern: &str| {
            let compiled = RegexBuilder::new(pattern).size_limit(PATTERN_BYTES_MAX).build();
            compiled.map_err(|cause| error::bad_request(format!("invalid topic_pattern: {cause}")))
        };
        if pattern.len() > PATTERN_BYTES_MAX {
            return Err(error::too_large(PATTERN_BYTES_MAX, "bytes in a pattern"));
        }
        // A pattern with unbalanced parentheses could be valid inside the group.
        compile(pattern)?;
        let pattern = Some(compile(&format!("^(?:{pattern})$"))?);
        Ok(Topics { names: BTreeSet::new(), pattern, match_at: Instant::default() })
    }

    /// Matches the pattern again if that is due. Returns whether the names have changed.
    pub async fn refresh(&mut self, session: &Session) -> Result<bool, ApiError> {
        let now = session.node().now();
        let Some(pattern) = self.pattern.as_ref().filter(|_| now >= self.match_at) else { return Ok(false) };
        let (mut names, mut yielder) = (BTreeSet::new(), Yielder::default());
        for topic in Admin::open(session).await?.topics(false).await? {
            let Some(name) = topic.name.filter(|_| !topic.is_internal) else { continue };
            yielder.processed(name.len() * pattern.as_str().len()).await;
            if pattern.is_match(&name) {
                names.insert(name);
            }
        }
        check_topic_count(names.len())?;
        self.match_at = now + PATTERN_AGE_MAX;
        Ok(std::mem::replace(&mut self.names, names) != self.names)
    }
}

/// An instance's membership in its group. The member fetches no records and commits no offsets.
#[derive(Default)]
pub(super) struct Membership(pub Option<Member>);

impl Membership {
    /// Starts the member, unless it runs or there is no topic.
    pub fn join(&mut self, session: &Session, group: &str, topics: &Topics) -> Result<(), ApiError> {
        if self.0.is_none() && !topics.names.is_empty() {
            let names = topics.names.iter().cloned().collect();
            let config = GroupConfig { auto_commit: None, ..GroupConfig::new(group, names) };
            let cluster = reader::cluster_config(session);
            let member = Member::start(&session.runtime(), cluster, ConsumerConfig::default(), config);
            self.0 = Some(member.map_err(error::bad_request)?);
        }
        Ok(())
    }

    pub async fn leave(&mut self, session: &Session) {
        if let Some(member) = self.0.take() {
            member.leave(session.node().now() + LEAVE_TIMEOUT).await;
        }
    }

    /// Waits for a change of the assignment, and releases the partitions that the previous change revoked.
    /// This method is cancel-safe.
    pub async fn next_change(&mut self, session: &Session) -> Result<Change, ApiError> {
        let Some(member) = &mut self.0 else { return std::future::pending().await };
        loop {
            match member.poll_change(session.node().now() + POLL_TIMEOUT).await {
                Ok(None) => {}
                Ok(Some(change)) => return Ok(change),
                Err(MemberError::Refused(code)) => return Err(error::kafka(code, None)),
                Err(cause) => return Err(error::retriable(cause)),
            }
        }
    }
}

pub(super) fn check_topic_count(topics: usize) -> Result<(), ApiError> {
    match topics > TOPICS_MAX {
        true => Err(error::too_large(TOPICS_MAX, "topics for one consumer instance")),
        false => Ok(()),
    }
}
