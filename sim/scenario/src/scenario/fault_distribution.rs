//! Samples a scenario's faults: their kinds, counts, triggers and targets.

use super::DiskChoice;
use super::damage::{Change, Damage, DamagedFile, Extent};
use super::distribution::{PERCENT, Range, range};
use super::fault::{Action, ClockFault, DiskFault, EventKind, Fault, LinkFault, Trigger};
use super::limits::FAULTS_MAX;
use super::partition_shapes::{ListenerChoice, Shape, Shapes};
use serde::Deserialize;
use sim_runtime::bucket::BucketBehaviour;
use sim_runtime::disk::{DiskOp, NextFailure};
use sim_runtime::random::Stream;

/// The distribution of one kind of fault.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct FaultDistribution {
    /// Percentage of seeds that have this kind of fault.
    #[serde(default = "always", alias = "on_percent")]
    enabled_percent: u32,
    /// Number of faults of this kind in one run.
    #[serde(default = "range::<1, 3>")]
    count: Range,
    action: ActionDistribution,
    /// The disks that a disk fault or a wipe affects, if the target has several.
    #[serde(default)]
    disk: DiskChoice,
    /// The events that may trigger it. If empty, it is triggered by time.
    #[serde(default)]
    events: Vec<EventKind>,
    /// Percentage of these faults that wait for an event, if `events` is not empty.
    #[serde(default = "half")]
    event_percent: u32,
    /// For an event trigger: which matching event triggers the fault, starting at 1.
    #[serde(default = "range::<1, 50>")]
    nth: Range,
    /// For an event trigger: the delay between the event and the fault, in microseconds.
    #[serde(default = "range::<0, 2000>")]
    after_us: Range,
    /// When it is injected, or starts counting events. By default, any time in the fault phase.
    #[serde(default)]
    from_ms: Option<Range>,
    /// For an event trigger: counts the events of all brokers and targets the broker that emits the last one.
    #[serde(default, alias = "whoever")]
    any_broker: bool,
    /// Targets all brokers at once. An event trigger counts the events of one of them.
    #[serde(default)]
    everywhere: bool,
    /// Targets all brokers, one after the other.
    #[serde(default)]
    in_turn: bool,
    /// All faults of this kind target the same broker.
    #[serde(default)]
    always_the_same: bool,
    /// The candidate targets.
    #[serde(default)]
    among: Among,
    /// Faults that follow once this one has healed, each with its own event trigger.
    #[serde(default)]
    then: Vec<FaultDistribution>,
    /// Faults that occur while this one is active, each with its own event trigger.
    #[serde(default)]
    meanwhile: Vec<FaultDistribution>,
}

/// A subset of the brokers.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Among {
    #[default]
    All,
    /// Voters in the metadata quorum.
    Voters,
    /// Brokers that are not voters in the metadata quorum (KRaft observers).
    Observers,
}

fn always() -> u32 {
    100
}

fn quarter() -> u32 {
    25
}

fn half() -> u32 {
    50
}

/// The `action` key of a fault. `for_ms` is the time until the fault heals, that is, until the simulator ends
/// it.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "snake_case")]
enum ActionDistribution {
    /// Kills the process and restarts it after `down_ms`. The page cache survives.
    Kill { down_ms: Range },
    /// Cuts the power and restarts the machine after `down_ms`. Data that was not fsynced may be lost.
    PowerLoss { down_ms: Range },
    /// Cuts the power, replaces the disk with an empty one, and restarts the node with the same ID.
    Wipe { down_ms: Range },
    /// Makes one of `changes` to one of `files`. A third of these faults leave the process running.
    Damage {
        changes: Vec<Change>,
        files: Vec<DamagedFile>,
        #[serde(default)]
        extents: Vec<Extent>,
        down_ms: Range,
    },
    /// Replaces the node's disks with a copy from some seconds earlier.
    RollBack { down_ms: Range },
    /// Kills the process and mounts a disk again, in half of the faults without its page cache.
    Remount { down_ms: Range },
    /// Shuts the process down cleanly and restarts it after `down_ms`.
    Stop { down_ms: Range },
    /// Pauses the process, as by SIGSTOP.
    Pause { for_ms: Range },
    /// Moves the wall clock forward by `ms`.
    JumpAhead { ms: Range, for_ms: Range },
    /// Moves the wall clock back by `ms`.
    JumpBack { ms: Range, for_ms: Range },
    /// The wall clock and the monotonic clock run faster by `ppm` parts per million.
    RunFast { ppm: Range, for_ms: Range },
    /// The wall clock and the monotonic clock run slower by `ppm` parts per million.
    RunSlow { ppm: Range, for_ms: Range },
    /// Fsyncs fail with a probability of `ppm` parts per million.
    SyncErrors { ppm: Range, for_ms: Range },
    /// Writes fail with a probability of `ppm` parts per million.
    WriteErrors { ppm: Range, for_ms: Range },
    /// Reads fail with a probability of `ppm` parts per million.
    ReadErrors { ppm: Range, for_ms: Range },
    /// The disk has only `left_bytes` free.
    Full { left_bytes: Range, for_ms: Range },
    /// Every disk operation is slower by the factor `times`.
    Slow { times: Range, for_ms: Range },
    /// Fsyncs hang.
    HungSync { for_ms: Range },
    /// Disk writes hang.
    HungWrite { for_ms: Range },
    /// Every disk operation fails.
    FailedDisk { for_ms: Range },
    /// Every disk operation hangs.
    HungDisk { for_ms: Range },
    /// Cuts the power, and restarts the node with an empty mount point in place of a disk.
    AbsentDisk { for_ms: Range },
    /// Fsyncs succeed but persist nothing.
    Lie { for_ms: Range },
    /// Each kill of the process corrupts one bit of a record written since the last recovery point.
    Rot { for_ms: Range },
    /// Each power loss corrupts one bit of a journal frame.
    CorruptJournal { for_ms: Range },
    /// Fails the next disk operation `op` on a path that contains `path_contains`.
    Fail { op: DiskOp, path_contains: String, for_ms: Range },
    /// Like `fail`, with one of `ops` and one of `paths`.
    FailOneOf { ops: Vec<DiskOp>, paths: Vec<String>, for_ms: Range },
    /// Blocks the broker's traffic with clients and other brokers, in both directions.
    Cut { for_ms: Range },
    /// Blocks all traffic to the broker.
    CutInbound { for_ms: Range },
    /// Blocks all traffic from the broker.
    CutOutbound { for_ms: Range },
    /// The broker's TCP segments are lost with a probability of `ppm` parts per million, and retransmitted.
    Loss { ppm: Range, for_ms: Range },
    /// Delays each of the broker's TCP segments by `ms`.
    Delay { ms: Range, for_ms: Range },
    /// Delays the responses with one of these API keys by `ms`, on all of the broker's links.
    DelayResponses { api_keys: Vec<i16>, ms: Range, for_ms: Range },
    /// Resets all of the broker's connections.
    Reset {},
    /// Silently drops all traffic on the broker's existing connections.
    Forget {},
    /// Like `cut`, but only between brokers. Client connections are unaffected.
    CutPeers { for_ms: Range },
    /// Like `cut_inbound`, but only between brokers. Client connections are unaffected.
    CutPeersInbound { for_ms: Range },
    /// Like `cut_outbound`, but only between brokers. Client connections are unaffected.
    CutPeersOutbound { for_ms: Range },
    /// Like `loss`, but only between brokers. Client connections are unaffected.
    LosePeers { ppm: Range, for_ms: Range },
    /// Like `delay`, but only between brokers. Client connections are unaffected.
    DelayPeers { ms: Range, for_ms: Range },
    /// Delays the responses with this API key between the broker and other brokers by `ms`.
    DelayPeerResponses { api_key: i16, ms: Range, for_ms: Range },
    /// Like `reset`, but only between brokers. Client connections are unaffected.
    ResetPeers {},
    /// Connections with other brokers can be established, but are reset by their first data.
    BreakPeers { for_ms: Range },
    /// Like `forget`, but only between brokers. Client connections are unaffected.
    ForgetPeers {},
    /// The bucket has one of these behaviours.
    Bucket { behaviours: Vec<BucketBehaviour>, for_ms: Range },
    /// Blocks a set of directed links around the target.
    Partition {
        /// Each fault has one of these shapes. By default, any.
        #[serde(default)]
        shapes: Vec<Shape>,
        /// Each fault blocks one of these. By default, any.
        #[serde(default)]
        listeners: Vec<ListenerChoice>,
        /// Percentage of the faults that block only one direction of each link.
        #[serde(default = "quarter")]
        one_way_percent: u32,
        /// The center of the shape is the active controller and not the target.
        #[serde(default)]
        around_controller: bool,
        for_ms: Range,
    },
}

/// Samples the target brokers of faults.
pub(super) struct TargetSampler<'a> {
    brokers: &'a [i32],
    /// Number of leading `brokers` that are voters.
    voters: usize,
    stream: Stream,
}

impl<'a> TargetSampler<'a> {
    pub(super) fn new(brokers: &'a [i32], voters: usize, stream: Stream) -> TargetSampler<'a> {
        TargetSampler { brokers, voters, stream }
    }

    fn sample(&mut self, among: Among) -> Option<i32> {
        let from = match among {
            Among::All => self.brokers,
            Among::Voters => &self.brokers[..self.voters],
            Among::Observers => &self.brokers[self.voters..],
        };
        self.stream.pick(from).copied()
    }
}

impl FaultDistribution {
    /// Samples the faults of this kind. `name` is the prefix of their names.
    pub(super) fn sample(
        &self,
        stream: &mut Stream,
        name: &str,
        mut targets: TargetSampler<'_>,
        duration_ms: u64,
        into: &mut Vec<Fault>,
    ) -> Result<(), String> {
        if !stream.chance(self.enabled_percent * PERCENT) {
            return Ok(());
        }
        let mut same = None;
        for n in 0..self.count.sample(stream) {
            if into.len() as u64 >= FAULTS_MAX {
                return Err(format!("a run may have at most {FAULTS_MAX} faults"));
            }
            let name = format!("{name}.{n}");
            let sampled = targets
                .sample(self.among)
                .ok_or("`among` selects no node: set brokers.voters below brokers.count")?;
            let broker = if self.always_the_same { *same.get_or_insert(sampled) } else { sampled };
            let waits = !self.events.is_empty() && stream.chance(self.event_percent * PERCENT);
            let from_ms = self.from_ms.unwrap_or(Range(0, duration_ms)).sample(stream);
            let mut trigger = if waits { self.event_trigger(stream, from_ms) } else { Trigger::At(from_ms) };
            let action = self.action.sample(stream, &targets, broker);
            if self.everywhere {
                if let Trigger::Event { emitter, .. } = &mut trigger {
                    *emitter = Some(broker);
                }
                let fault_on = |broker: &i32| Fault {
                    name: format!("{name}.b{broker}"),
                    broker: *broker,
                    trigger: trigger.clone(),
                    action: action.clone(),
                    disk: self.disk,
                };
                into.extend(targets.brokers.iter().map(fault_on));
                continue;
            }
            if self.in_turn {
                let every_ms = duration_ms.saturating_sub(from_ms) / targets.brokers.len() as u64;
                for (n, broker) in (0..).zip(targets.brokers) {
                    let (name, trigger) = (format!("{name}.b{broker}"), Trigger::At(from_ms + n * every_ms));
                    let action = self.action.sample(stream, &targets, *broker);
                    into.push(Fault { name, broker: *broker, trigger, action, disk: self.disk });
                }
                continue;
            }
            into.push(Fault { name: name.clone(), broker, trigger, action, disk: self.disk });
            self.sample_dependents(stream, &name, &targets, broker, into);
        }
        Ok(())
    }

    /// Rejects empty choices, and combinations of options in which one would be silently ignored.
    pub(super) fn validate(&self) -> Result<(), String> {
        match &self.action {
            ActionDistribution::FailOneOf { ops, paths, .. } if ops.is_empty() || paths.is_empty() => {
                return Err("`fail_one_of` needs an operation and a path".into());
            }
            ActionDistribution::DelayResponses { api_keys, .. } if api_keys.is_empty() => {
                return Err("`delay_responses` needs an API key".into());
            }
            ActionDistribution::Bucket { behaviours, .. } if behaviours.is_empty() => {
                return Err("`bucket` needs a behaviour".into());
            }
            _ => {}
        }
        if self.everywhere && self.any_broker {
            return Err("`everywhere` cannot be combined with a trigger on any broker's events".into());
        }
        let mut others = self.then.iter().chain(&self.meanwhile).peekable();
        if (self.everywhere || self.in_turn) && others.peek().is_some() {
            return Err(
                "a fault on every broker cannot have `then` or `meanwhile`, which need a single target"
                    .into(),
            );
        }
        others.try_for_each(|other| match other.everywhere || other.in_turn {
            true => {
                Err("a `then` or `meanwhile` fault targets the same broker and cannot use `everywhere` or \
             `in_turn`"
                    .into())
            }
            false => other.validate(),
        })
    }

    /// Samples the `then` and `meanwhile` faults of the fault `parent`.
    fn sample_dependents(
        &self,
        stream: &mut Stream,
        parent: &str,
        targets: &TargetSampler<'_>,
        broker: i32,
        into: &mut Vec<Fault>,
    ) {
        let then = self.then.iter().map(|dependent| ("then", dependent));
        let meanwhile = self.meanwhile.iter().map(|dependent| ("meanwhile", dependent));
        for (n, (how, dependent)) in then.enumerate().chain(meanwhile.enumerate()) {
            if stream.chance(dependent.enabled_percent * PERCENT) {
                let name = format!("{parent}.{how}{n}");
                let mut trigger = dependent.event_trigger(stream, 0);
                if let Trigger::Event { since, during, .. } = &mut trigger {
                    let waits_for = if how == "then" { since } else { during };
                    *waits_for = Some(parent.to_string());
                }
                let action = dependent.action.sample(stream, targets, broker);
                into.push(Fault { name: name.clone(), broker, trigger, action, disk: dependent.disk });
                dependent.sample_dependents(stream, &name, targets, broker, into);
            }
        }
    }

    fn event_trigger(&self, stream: &mut Stream, from_ms: u64) -> Trigger {
        Trigger::Event {
            since: None,
            during: None,
            from_ms,
            any_broker: self.any_broker,
            emitter: None,
            kind: stream.pick(&self.events).copied().unwrap_or(EventKind::Started),
            nth: self.nth.sample_log(stream).max(1) as u32,
            after_us: self.after_us.sample_log(stream),
        }
    }
}

impl ActionDistribution {
    fn sample(&self, stream: &mut Stream, targets: &TargetSampler<'_>, broker: i32) -> Action {
        let mut log = |range: &Range| range.sample_log(stream);
        match self {
            Self::Kill { down_ms } => Action::Kill { down_ms: log(down_ms) },
            Self::PowerLoss { down_ms } => Action::PowerLoss { down_ms: log(down_ms) },
            Self::Wipe { down_ms } => Action::Wipe { down_ms: log(down_ms) },
            Self::Damage { changes, files, extents, down_ms } => {
                let down_ms = log(down_ms) * stream.below(3).min(1);
                let change = stream.pick(changes).copied().unwrap_or(Change::FlipBit);
                let file = stream.pick(files).copied().unwrap_or(DamagedFile::ClosedSegment);
                let extent = stream.pick(extents).copied().unwrap_or_default();
                Action::Damage { damage: Damage { change, file, extent }, down_ms }
            }
            Self::RollBack { down_ms } => Action::RollBack { down_ms: log(down_ms) },
            Self::Remount { down_ms } => {
                Action::Remount { down_ms: log(down_ms), keeps_page_cache: stream.below(2) == 0 }
            }
            Self::Stop { down_ms } => Action::Stop { down_ms: log(down_ms) },
            Self::Pause { for_ms } => Action::Pause { for_ms: log(for_ms) },
            Self::JumpAhead { ms, for_ms } => clock(ClockFault::Jump(log(ms) as i64), log(for_ms)),
            Self::JumpBack { ms, for_ms } => clock(ClockFault::Jump(-(log(ms) as i64)), log(for_ms)),
            Self::RunFast { ppm, for_ms } => clock(ClockFault::Drift(log(ppm) as i32), log(for_ms)),
            Self::RunSlow { ppm, for_ms } => clock(ClockFault::Drift(-(log(ppm) as i32)), log(for_ms)),
            Self::Fail { op, path_contains, for_ms } => {
                let next = NextFailure { op: *op, path_contains: path_contains.clone() };
                Action::Fail { next, for_ms: log(for_ms) }
            }
            Self::FailOneOf { ops, paths, for_ms } => {
                let for_ms = log(for_ms);
                let (op, path) = (ops[stream.index(ops.len())], &paths[stream.index(paths.len())]);
                Action::Fail { next: NextFailure { op, path_contains: path.clone() }, for_ms }
            }
            Self::DelayResponses { api_keys, ms, for_ms } => {
                let (ms, for_ms) = (log(ms), log(for_ms));
                link(
                    LinkFault::DelayResponses { api_key: api_keys[stream.index(api_keys.len())], ms },
                    for_ms,
                )
            }
            Self::Cut { for_ms } => link(LinkFault::Cut, log(for_ms)),
            Self::CutInbound { for_ms } => link(LinkFault::CutInbound, log(for_ms)),
            Self::CutOutbound { for_ms } => link(LinkFault::CutOutbound, log(for_ms)),
            Self::Loss { ppm, for_ms } => link(LinkFault::Loss(log(ppm) as u32), log(for_ms)),
            Self::Delay { ms, for_ms } => link(LinkFault::Delay(log(ms)), log(for_ms)),
            Self::Reset {} => link(LinkFault::Reset, 0),
            Self::Forget {} => link(LinkFault::Forget, 0),
            Self::CutPeers { for_ms } => peers(LinkFault::Cut, log(for_ms)),
            Self::CutPeersInbound { for_ms } => peers(LinkFault::CutInbound, log(for_ms)),
            Self::CutPeersOutbound { for_ms } => peers(LinkFault::CutOutbound, log(for_ms)),
            Self::LosePeers { ppm, for_ms } => peers(LinkFault::Loss(log(ppm) as u32), log(for_ms)),
            Self::DelayPeers { ms, for_ms } => peers(LinkFault::Delay(log(ms)), log(for_ms)),
            Self::DelayPeerResponses { api_key, ms, for_ms } => {
                peers(LinkFault::DelayResponses { api_key: *api_key, ms: log(ms) }, log(for_ms))
            }
            Self::ResetPeers {} => peers(LinkFault::Reset, 0),
            Self::BreakPeers { for_ms } => peers(LinkFault::Breaks, log(for_ms)),
            Self::ForgetPeers {} => peers(LinkFault::Forget, 0),
            Self::Bucket { behaviours, for_ms } => {
                Action::Bucket { for_ms: log(for_ms), behaviour: behaviours[stream.index(behaviours.len())] }
            }
            Self::Partition { shapes, listeners, one_way_percent, around_controller, for_ms } => {
                let for_ms = log(for_ms);
                let (one_way_percent, around_controller) = (*one_way_percent, *around_controller);
                let shapes = Shapes { shapes, listeners, one_way_percent, around_controller };
                Action::Partition { partition: shapes.sample(stream, targets.brokers, broker), for_ms }
            }
            _ => self.sample_disk_fault(stream),
        }
    }

    fn sample_disk_fault(&self, stream: &mut Stream) -> Action {
        let mut log = |range: &Range| range.sample_log(stream);
        match self {
            Self::SyncErrors { ppm, for_ms } => disk(DiskFault::SyncErrors(log(ppm) as u32), log(for_ms)),
            Self::WriteErrors { ppm, for_ms } => disk(DiskFault::WriteErrors(log(ppm) as u32), log(for_ms)),
            Self::ReadErrors { ppm, for_ms } => disk(DiskFault::ReadErrors(log(ppm) as u32), log(for_ms)),
            Self::Full { left_bytes, for_ms } => disk(DiskFault::Full(log(left_bytes)), log(for_ms)),
            Self::Slow { times, for_ms } => disk(DiskFault::Slow(log(times) as u32), log(for_ms)),
            Self::HungSync { for_ms } => disk(DiskFault::HungSync, log(for_ms)),
            Self::HungWrite { for_ms } => disk(DiskFault::HungWrite, log(for_ms)),
            Self::FailedDisk { for_ms } => disk(DiskFault::Failed, log(for_ms)),
            Self::HungDisk { for_ms } => disk(DiskFault::Hung, log(for_ms)),
            Self::AbsentDisk { for_ms } => disk(DiskFault::Absent, log(for_ms)),
            Self::Lie { for_ms } => disk(DiskFault::Lies, log(for_ms)),
            Self::Rot { for_ms } => disk(DiskFault::Rots, log(for_ms)),
            Self::CorruptJournal { for_ms } => disk(DiskFault::CorruptJournal, log(for_ms)),
            _ => unreachable!("`sample` has an arm for every other fault"),
        }
    }
}

fn clock(fault: ClockFault, for_ms: u64) -> Action {
    Action::Clock { fault, for_ms }
}

fn disk(fault: DiskFault, for_ms: u64) -> Action {
    Action::Disk { fault, for_ms }
}

fn link(fault: LinkFault, for_ms: u64) -> Action {
    Action::Link { fault, for_ms }
}

fn peers(fault: LinkFault, for_ms: u64) -> Action {
    Action::Peers { fault, for_ms }
}
