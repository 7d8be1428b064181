//! A model of Kafka's Java consumer for tests. It joins, syncs, sends heartbeats, and rejoins when the
//! coordinator requires it.
//!
//! An eager consumer revokes all partitions before it rejoins. A cooperative one keeps its partitions,
//! reports them, and revokes those missing from its new assignment. The leader does not reassign a partition
//! until its owner has revoked it (KIP-429).

use crate::scene::{Scene, member, subscription};
use crate::{Answer, Client, Join, Joined, Member, Question, Refusal, Sync, Token};
use bytes::Bytes;
use model::Instant;
use model::time::Duration;
use std::collections::{BTreeMap, BTreeSet};

/// Number of partitions that the group consumes.
pub(crate) const PARTITIONS: u8 = 5;

pub(crate) const SESSION_TIMEOUT: Duration = Duration::from_secs(10);
pub(crate) const REBALANCE_TIMEOUT: Duration = Duration::from_secs(60);

/// Time after which the consumer retries a request that has no response.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(65);

/// A model consumer.
#[derive(Clone, Debug)]
pub(crate) struct Consumer {
    pub(crate) instance: Option<String>,
    pub(crate) cooperative: bool,
    id: String,
    pub(crate) generation: i32,
    pub(crate) owned: BTreeSet<u8>,
    pub(crate) doing: Doing,
}

/// The consumer's position in the rebalance protocol.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Doing {
    /// Not in the group; sends JoinGroup next.
    Out,
    /// Waiting for the response to a request sent at this time.
    Joining(Token, Instant),
    Syncing(Token, Instant),
    /// Has an assignment and is consuming.
    In,
    /// Another consumer took its instance ID, so it must not rejoin.
    Fenced,
}

impl Consumer {
    pub(crate) fn new(instance: Option<String>, cooperative: bool) -> Consumer {
        Consumer {
            instance,
            cooperative,
            id: String::new(),
            generation: -1,
            owned: BTreeSet::new(),
            doing: Doing::Out,
        }
    }

    pub(crate) fn who(&self) -> Member {
        Member { instance: self.instance.clone(), ..member("g", &self.id, self.generation) }
    }

    /// Takes the next step, and appends any request that it sends to the list. Returns true if it received an
    /// assignment.
    pub(crate) fn act(&mut self, scene: &mut Scene, asked: &mut Vec<Question>) -> bool {
        let mut ask = |scene: &mut Scene, question: Question| {
            asked.push(question.clone());
            scene.send(question)
        };
        match self.doing {
            Doing::Out => self.doing = Doing::Joining(ask(scene, Question::Join(self.join())), scene.now),
            Doing::Joining(token, since) => match scene.answer_to(token) {
                Some(Answer::Joined(Ok(joined))) => {
                    (self.id, self.generation) = (joined.member.clone(), joined.generation);
                    let sync = Question::Sync(self.sync(&joined));
                    self.doing = Doing::Syncing(ask(scene, sync), scene.now);
                }
                Some(Answer::Joined(Err(refused))) if refused.refusal == Refusal::MemberIdRequired => {
                    (self.id, self.doing) = (refused.member, Doing::Out);
                }
                Some(Answer::Joined(Err(refused))) => self.refused(refused.refusal),
                Some(other) => panic!("{other:?} to a JoinGroup"),
                None => self.wait(scene, token, since),
            },
            Doing::Syncing(token, since) => match scene.answer_to(token) {
                Some(Answer::Synced(Ok(synced))) => {
                    let gets: BTreeSet<u8> = synced.assignment.iter().copied().collect();
                    let gives_up = self.cooperative && !self.owned.is_subset(&gets);
                    (self.owned, self.doing) = (gets, if gives_up { Doing::Out } else { Doing::In });
                    return true;
                }
                Some(Answer::Synced(Err(refusal))) => self.refused(refusal),
                Some(other) => panic!("{other:?} to a SyncGroup"),
                None => self.wait(scene, token, since),
            },
            Doing::In => {
                let token = ask(scene, Question::Heartbeat(self.who()));
                match scene.answer_to(token) {
                    Some(Answer::Alive(Ok(()))) => {}
                    Some(Answer::Alive(Err(refusal))) => self.refused(refusal),
                    other => panic!("{other:?} to a Heartbeat"),
                }
            }
            Doing::Fenced => {}
        }
        false
    }

    fn wait(&mut self, scene: &Scene, token: Token, since: Instant) {
        // A coordinator that has failed never responds: the connection closes or the request times out.
        if !scene.is_owed(token) || scene.now - since > REQUEST_TIMEOUT {
            self.doing = Doing::Out;
        }
    }

    fn refused(&mut self, refusal: Refusal) {
        self.doing = Doing::Out;
        match refusal {
            Refusal::RebalanceInProgress if self.cooperative => {}
            Refusal::RebalanceInProgress => self.owned.clear(),
            Refusal::IllegalGeneration => (self.generation, self.owned) = (-1, BTreeSet::new()),
            Refusal::UnknownMemberId => {
                (self.id, self.generation, self.owned) = (String::new(), -1, BTreeSet::new());
            }
            Refusal::FencedInstanceId => (self.doing, self.owned) = (Doing::Fenced, BTreeSet::new()),
            other => panic!("a consumer is refused for {other:?}"),
        }
    }

    fn join(&self) -> Join {
        // The owned partitions follow the subscription, in the position of the user data.
        let owned: Vec<u8> = self.owned.iter().copied().filter(|_| self.cooperative).collect();
        let metadata = Bytes::from([&subscription(&["t"])[..], &owned].concat());
        Join {
            group: "g".into(),
            member: self.id.clone(),
            instance: self.instance.clone(),
            client: Client { id: "consumer".into(), host: "/127.0.0.1".into() },
            session_timeout_ms: SESSION_TIMEOUT.as_millis() as i32,
            rebalance_timeout_ms: REBALANCE_TIMEOUT.as_millis() as i32,
            protocol_type: "consumer".into(),
            protocols: vec![("sticky".into(), metadata)],
            id_first: true,
            can_skip_assignment: true,
        }
    }

    /// The leader assigns partitions round-robin, but leaves out those that another member still owns.
    fn sync(&self, joined: &Joined) -> Sync {
        let fixed = subscription(&["t"]).len();
        let owners: BTreeMap<u8, &String> = joined
            .members
            .iter()
            .flat_map(|(id, _, metadata)| metadata[fixed..].iter().map(move |partition| (*partition, id)))
            .collect();
        let mut shares: BTreeMap<&String, Vec<u8>> = BTreeMap::new();
        if !joined.skip_assignment {
            for partition in (0..PARTITIONS).filter(|_| !joined.members.is_empty()) {
                let (id, ..) = &joined.members[usize::from(partition) % joined.members.len()];
                if owners.get(&partition).is_none_or(|owner| *owner == id) {
                    shares.entry(id).or_default().push(partition);
                }
            }
        }
        Sync {
            who: self.who(),
            protocol_type: Some(joined.protocol_type.clone()),
            protocol: Some(joined.protocol.clone()),
            assignments: shares.into_iter().map(|(id, share)| (id.clone(), Bytes::from(share))).collect(),
        }
    }
}
