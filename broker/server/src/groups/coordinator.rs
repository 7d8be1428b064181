//! The coordinator of one partition of `__consumer_offsets`, in one leadership of it.
//!
//! ```text
//!             everything is read          an append fails, or nobody knows what became of it
//! loading ────────────────────▶ serving ─────────────────────────────────────────────────▶ loading
//!    └─ the leadership is over ─▶ ended ◀─┘
//! ```
//!
//! Questions are drained in batches: the records of all that is decided at once are one append, and go to the log in the
//! order in which they were decided. Answers that tell of them leave when they are committed, while further questions are
//! decided on what they have left. So if an append fails, what was decided since is not what the log says, and all of it is
//! forgotten and read anew; whoever waited looks for the coordinator again, and nothing is written for a while ([`Pause`]). Only who does not
//! insist on a group's latest offsets is told at once: what is committed.
//!
//! While too few replicas are in sync, records are appended and none is committed. Nothing is forgotten for that: members live on, and
//! whoever waits for a commit is sent away after a while, though it may come yet. What a coordinator finds at the end of the log, and can't
//! know to be committed, is to it like what it has decided itself.

use super::deletions;
use super::journal::{Appending, Journal, Lost};
use super::memory::{GroupMemory, Sender, Share};
use super::pause::Pause;
use crate::context::Shards;
use ::coordinator::{Answer, Effects, Groups, Question, Settings, Token, Topics, When};
use controller::ClusterImage;
use model::config::BrokerSettings;
use model::time::Duration;
use model::{Calendar, Instant, LeaderEpoch, PartitionKey, Timestamp, Uuid};
use protocol::ErrorCode;
use records::batch::Compression;
use runtime::Runtime;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use sync::Snapshot;
use tokio::sync::{mpsc, oneshot};
use tracing::debug;

/// Questions that may wait for one coordinator; whoever brings one more waits.
pub(super) const INBOX_MAX: usize = 1024;
/// Questions that are decided at once.
const DRAIN_MAX: usize = 256;
/// Questions whose answers may wait at once, for commits or for other members; one more is refused.
const WAITING_MAX: usize = 100_000;
/// Appends that may wait to be committed at once. Beyond, as when too few replicas are in sync, members may only say that they
/// live.
const HELD_MAX: usize = 10_000;
/// So long a client waits for a log to be read before it is told to ask again: most are short.
const LOAD_QUIETLY: Duration = Duration::from_millis(200);
/// Before what is lost is read anew; twice as long each time that it can't be read, since it may be long, and damaged for good.
const PAUSE: Duration = Duration::from_millis(50);
/// The longest pause.
const PAUSE_MAX: Duration = Duration::from_secs(5);

/// A question, and where its answer goes.
pub(super) struct Asked {
    pub question: Question,
    pub reply: Reply,
}

type Reply = oneshot::Sender<Result<Answer, ErrorCode>>;

/// See the file's header.
pub(super) struct Coordinator<R: Runtime> {
    rt: R,
    key: PartitionKey,
    settings: Settings,
    /// How long an answer waits for its records to be committed (`offsets.commit.timeout.ms`).
    commit_max: Duration,
    journal: Journal,
    /// When something may be written again.
    pause: Pause,
    /// The cluster, as handlers see it.
    image: Arc<Snapshot<ClusterImage>>,
    /// Topics that are gone, of which the groups are to hear once the log is read, and takes something. Bound: topics that there were.
    gone: Topics,
    /// When it is looked next whether others are gone.
    next_look: Instant,
}

/// The leadership is over, or the broker stops.
struct Over;

/// What the log says.
struct Loaded {
    groups: Groups,
    /// The last records of it, if they are not known to be committed.
    uncommitted: Option<Appending>,
}

/// Records that are not committed yet, and the answers that wait for them.
struct Held {
    appending: Appending,
    /// The oldest first.
    answers: Vec<Later>,
}

/// An answer that waits.
struct Later {
    since: Instant,
    reply: Reply,
    answer: Answer,
}

/// What is served from.
struct Serving {
    groups: Groups,
    memory: Share,
    /// Who waits for whom, by the tokens that the core knows. Bound: [`WAITING_MAX`].
    waiting: BTreeMap<Token, Reply>,
    next: u64,
    /// What is not committed, the oldest first: it is committed in this order. Bound: [`HELD_MAX`], and what time brings.
    held: VecDeque<Held>,
}

impl<R: Runtime> Coordinator<R> {
    pub(super) fn new(
        rt: R,
        shards: Shards,
        image: Arc<Snapshot<ClusterImage>>,
        settings: &BrokerSettings,
        calendar: Calendar,
        key: PartitionKey,
        epoch: LeaderEpoch,
    ) -> Coordinator<R> {
        let commit_max = Duration::from_millis(settings.groups.commit_timeout_ms);
        let compression = Compression::from_id(settings.groups.topic_compression).expect("one that there is");
        Coordinator {
            rt,
            key,
            settings: super::settings(&settings.groups, calendar),
            commit_max,
            journal: Journal::new(shards, key, epoch, compression),
            pause: Pause::default(),
            image,
            gone: Topics::new(),
            next_look: Instant(0),
        }
    }

    /// Serves until nobody can ask any more.
    pub(super) async fn run(mut self, mut asked: mpsc::Receiver<Asked>, memory: Arc<GroupMemory>) {
        loop {
            let Ok(loaded) = self.load(&mut asked).await else { return };
            debug!(partition = %self.key, "groups are coordinated here");
            if let Err(Over) = self.serve(loaded, Share::new(memory.clone()), &mut asked).await {
                return;
            }
            debug!(partition = %self.key, "what was decided may not be in the log: it is read anew");
        }
    }

    /// Reads the log. Whoever asks meanwhile waits for a moment, and is then told to ask again.
    async fn load(&mut self, asked: &mut mpsc::Receiver<Asked>) -> Result<Loaded, Over> {
        let (rt, settings) = (self.rt.clone(), self.settings.clone());
        let journal = &self.journal;
        let reading = async {
            let mut pause = PAUSE;
            loop {
                let mut groups = Groups::new(settings.clone());
                match journal.read(&rt, &mut groups).await {
                    Ok(uncommitted) => return Loaded { groups, uncommitted },
                    Err(Lost) => rt.sleep_until(rt.now() + pause).await,
                }
                pause = (pause * 2).min(PAUSE_MAX);
            }
        };
        let mut reading = std::pin::pin!(reading);
        let patience = rt.now() + LOAD_QUIETLY;
        loop {
            tokio::select! { biased;
                loaded = &mut reading => return Ok(loaded),
                asked = async { rt.sleep_until(patience).await; asked.recv().await } => match asked {
                    Some(Asked { question: Question::TopicsDeleted(gone), .. }) => self.gone.extend(gone),
                    // Whoever asked may have gone.
                    Some(Asked { reply, .. }) => drop(reply.send(Err(ErrorCode::CoordinatorLoadInProgress))),
                    None => return Err(Over),
                },
            }
        }
    }

    /// Serves until what was decided may not be in the log.
    async fn serve(
        &mut self,
        loaded: Loaded,
        memory: Share,
        asked: &mut mpsc::Receiver<Asked>,
    ) -> Result<(), Over> {
        let held = loaded.uncommitted.map(Held::new).into_iter().collect();
        let mut serving = Serving { groups: loaded.groups, memory, waiting: BTreeMap::new(), next: 0, held };
        let (now, wall) = self.time();
        self.look(&serving.groups, now);
        let loaded = serving.groups.loaded(now, wall);
        self.take_effect(&mut serving, vec![loaded]).await?;
        let mut drained = Vec::with_capacity(DRAIN_MAX);
        loop {
            // What time brings about is written down, too.
            let next =
                serving.groups.next_deadline().map(|next| next.min(self.next_look).max(self.pause.over()));
            let gone = (!self.gone.is_empty()).then(|| self.pause.over());
            let due = next.into_iter().chain(gone).chain(serving.next_timeout(self.commit_max));
            let due = due.fold(Instant(u64::MAX), Instant::min);
            tokio::select! { biased;
                committed = async { serving.held[0].appending.committed(&self.journal, &self.rt).await },
                    if !serving.held.is_empty() =>
                {
                    if let Err(Lost) = committed {
                        self.pause.refused(self.rt.now());
                        return Ok(());
                    }
                    self.pause.taken();
                    let held = serving.held.pop_front().expect("the one that was waited for");
                    serving.groups.committed(held.appending.records);
                    tell(held.answers);
                    continue;
                }
                taken = asked.recv_many(&mut drained, DRAIN_MAX) => {
                    if taken == 0 {
                        return Err(Over);
                    }
                }
                () = self.rt.sleep_until(due) => {}
            }
            let (now, wall) = self.time();
            let may_write = now >= self.pause.over();
            let mut effects = Vec::with_capacity(drained.len() + 1);
            if may_write {
                // Before anybody commits something for another topic of the same name.
                effects.extend(self.forget_gone(&mut serving, (now, wall)));
            }
            for Asked { question, reply } in drained.drain(..) {
                match question {
                    Question::TopicsDeleted(gone) if !may_write => self.gone.extend(gone),
                    // Whoever asked may have gone.
                    question if !may_write && writes(&question) => {
                        drop(reply.send(Err(ErrorCode::CoordinatorNotAvailable)));
                    }
                    question => effects.push(serving.ask(question, Some(reply), (now, wall), self.drawn())),
                }
            }
            if may_write {
                effects.push(serving.groups.tick(now, wall));
            }
            self.take_effect(&mut serving, effects).await?;
            serving.time_out(now, self.commit_max);
        }
    }

    /// Looks which topics are gone for which groups have committed something.
    fn look(&mut self, groups: &Groups, now: Instant) {
        self.next_look = now + self.settings.expiry_check_every;
        self.gone.extend(deletions::gone(&self.image.load(), groups.topics()));
    }

    /// Has groups forget what they have committed for topics that are gone.
    fn forget_gone(&mut self, serving: &mut Serving, time: (Instant, Timestamp)) -> Option<Effects> {
        if time.0 >= self.next_look {
            self.look(&serving.groups, time.0);
        }
        let gone = std::mem::take(&mut self.gone);
        (!gone.is_empty()).then(|| serving.ask(Question::TopicsDeleted(gone), None, time, self.drawn()))
    }

    /// Appends what was decided, and hands out what may be told.
    async fn take_effect(&self, serving: &mut Serving, effects: Vec<Effects>) -> Result<(), Over> {
        serving.memory.update(&mut serving.groups);
        if effects.iter().any(tells_offsets) && !self.journal.leads().await {
            // Another coordinator may have acknowledged later ones, though the image that ends this one is still to be published.
            return Err(Over);
        }
        let (now, wall) = self.time();
        let (mut records, mut later) = (Vec::new(), Vec::new());
        for Effects { records: decided, answers } in effects {
            records.extend(decided);
            for answered in answers {
                let Some(reply) = serving.waiting.remove(&answered.token) else { continue };
                match answered.when {
                    When::Now => drop(reply.send(Ok(answered.answer))),
                    When::Committed => later.push(Later { since: now, reply, answer: answered.answer }),
                }
            }
        }
        let appending = self.journal.append(&records, wall).await;
        serving.held.extend(appending.into_iter().map(Held::new));
        match serving.held.back_mut() {
            Some(last) => last.answers.append(&mut later),
            None => tell(later),
        }
        Ok(())
    }

    fn time(&self) -> (Instant, Timestamp) {
        (self.rt.now(), Timestamp(self.rt.wall_ms()))
    }

    fn drawn(&self) -> Uuid {
        Uuid::from_draws(self.rt.draw(), self.rt.draw())
    }
}

impl Serving {
    /// Puts a question to the core. Without a reply nobody wants to know.
    fn ask(
        &mut self,
        question: Question,
        reply: Option<Reply>,
        (now, wall): (Instant, Timestamp),
        drawn: Uuid,
    ) -> Effects {
        let token = Token(self.next);
        self.next += 1;
        if let Some(reply) = reply {
            // Who insists on the latest offsets waits with those who write.
            let insists = matches!(&question, Question::Fetch(fetch) if fetch.stable);
            let full = self.held.len() >= HELD_MAX && (insists || writes(&question));
            // Others are answered at once, or when what they write is committed: no crowd that joins keeps anybody's heartbeats out.
            let waits = matches!(question, Question::Join(_) | Question::Sync(_));
            if full || (waits && self.waiting.len() >= WAITING_MAX) {
                let _ = reply.send(Err(ErrorCode::CoordinatorNotAvailable));
                return Effects::default();
            }
            self.waiting.insert(token, reply);
        }
        let Some(sender) = Sender::of(&question) else {
            return self.groups.ask(token, question, now, wall, drawn);
        };
        self.memory.update(&mut self.groups);
        let effects = self.groups.ask(token, question, now, wall, drawn);
        self.memory.update(&mut self.groups);
        self.memory.report(&sender, &effects, now);
        effects
    }

    /// When the next answer has waited for too long. Whoever waits for what was appended last has come last.
    fn next_timeout(&self, commit_max: Duration) -> Option<Instant> {
        let oldest = self.held.iter().find_map(|held| held.answers.first())?;
        Some(oldest.since + commit_max)
    }

    /// Sends away whoever has waited for too long. What they asked for may be committed yet.
    fn time_out(&mut self, now: Instant, commit_max: Duration) {
        for held in &mut self.held {
            let late = held.answers.partition_point(|later| later.since + commit_max <= now);
            for Later { reply, .. } in held.answers.drain(..late) {
                let _ = reply.send(Err(ErrorCode::CoordinatorNotAvailable));
            }
            if !held.answers.is_empty() {
                return;
            }
        }
    }
}

impl Held {
    fn new(appending: Appending) -> Held {
        Held { appending, answers: Vec::new() }
    }
}

fn tells_offsets(effects: &Effects) -> bool {
    effects.answers.iter().any(|answered| matches!(answered.answer, Answer::Offsets(_)))
}

/// Whether what is decided on a question may have to be written down.
fn writes(question: &Question) -> bool {
    !matches!(
        question,
        Question::Heartbeat(_)
            | Question::Describe(_)
            | Question::List(_)
            | Question::Survey
            | Question::Fetch(_)
    )
}

fn tell(answers: Vec<Later>) {
    for Later { reply, answer, .. } in answers {
        // Whoever asked may have gone.
        let _ = reply.send(Ok(answer));
    }
}
