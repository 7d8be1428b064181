//! The harness's steps in a scenario with a bucket: its faults, and the waits for the work on the tiers. At
//! the end, the harness deletes the topics or disables their tiering, and the bucket must become empty.

use super::{Phase, PhaseResult, Run};
use crate::counts::{self, Category, Counts};
use crate::workload::administrators::tiers;
use model::time::Duration;
use model::{BrokerId, Offset};
use sim_checkers::checkers::support::faults::FaultKind;
use sim_checkers::checkers::tiers::Observed;
use sim_checkers::checkers::tiers::remote_work::State;
use sim_checkers::oracle::data_dir;
use sim_runtime::bucket::{BucketBehaviour, BucketControl, BucketParams};
use sim_runtime::random::Stream;
use sim_scenario::scenario::settings::Degraded;
use sim_scenario::scenario::tiering::BUCKET;

const FAULT: &str = "bucket";
/// The longest delay of a slow response or a late request.
const LONG_DELAY: Duration = Duration::from_secs(15);
/// The longest time for which the chances of the faults stay the same.
const PERIOD_MS_MAX: u64 = 4_000;
/// The length of the faults while the topics are given up.
const LAST_FAULTS: Duration = Duration::from_secs(3);
/// The time within which a broker has noticed a change of its store's owner, or reports an error.
const NOTICE_TIME: Duration = Duration::from_secs(15);
const CHECK_EVERY: Duration = Duration::from_secs(3);

pub(super) async fn hook(run: &Run, phase: Phase) -> PhaseResult {
    let settings = run.scenario.settings;
    match phase {
        _ if !run.scenario.has_bucket() => {}
        // No broker has run yet.
        Phase::Start => run.prepare_bucket(),
        Phase::BeforeFaults => run.disturb_bucket(Duration::from_millis(run.scenario.duration_ms)),
        Phase::AfterHealing if settings.remote_quotas => {
            let removed = run.as_client("tier-admin", tiers::remove_quotas).await;
            removed.ok_or_else(|| run.stuck("the quotas of tiered storage could not be removed"))?;
        }
        Phase::Idle => {
            run.wait_for_tiers().await?;
            if settings.delete_segment_list {
                run.delete_segment_list().await?;
            }
            run.as_client("tier-reader", tiers::read_all_starts).await;
        }
        // The degraded phase needs the topics.
        Phase::BeforeShutdown if settings.degraded == Degraded::None => {
            run.disturb_bucket(LAST_FAULTS);
            run.as_client("tier-admin", tiers::release_all).await;
            run.wait_for_tiers().await?;
        }
        _ => {}
    }
    Ok(())
}

pub(super) fn count_faults(run: &Run, all: &mut Counts) {
    if run.scenario.has_bucket() {
        for (fault, count) in run.bucket().faults() {
            all.add(Category::Events, &format!("bucket_fault/{fault:?}"), count);
        }
        for (behaviour, count) in run.bucket().affected() {
            all.add(Category::BucketBehaviours, &counts::variant(&behaviour), count);
        }
    }
}

impl Run {
    fn bucket(&self) -> BucketControl {
        self.world.bucket(BUCKET)
    }

    fn prepare_bucket(&self) {
        let (bucket, settings) = (self.bucket(), self.scenario.settings);
        self.recorder.observe_bucket(&bucket);
        if settings.bucket_part_bytes > 0 {
            bucket.set_part_bytes(settings.bucket_part_bytes as usize);
        }
        if settings.bucket_lacks_conditional_puts {
            bucket.begin(BucketBehaviour::NoConditionalPuts);
        }
        if settings.remote_quotas {
            self.recorder.faults(|faults, now| faults.begin(FAULT, FaultKind::Bucket, None, now));
        }
    }

    /// Starts a task that gives the bucket the scenario's faults for this long.
    fn disturb_bucket(&self, length: Duration) {
        let (percent, outage_ms) =
            (self.scenario.settings.bucket_fault_percent, self.scenario.settings.bucket_outage_ms);
        if (percent, outage_ms) == (0, 0) {
            return;
        }
        self.recorder.faults(|faults, now| faults.begin(FAULT, FaultKind::Bucket, None, now));
        let (world, bucket, end) = (self.world.clone(), self.bucket(), self.now() + length);
        let mut stream = world.stream(&format!("bucket faults/{}", length.as_millis()));
        let outage_from = self.now() + Duration::from_millis(stream.below(length.as_millis() as u64 + 1));
        let outage = outage_from..outage_from + Duration::from_millis(outage_ms);
        self.world.spawn(async move {
            while world.now() < end {
                let params = random_params(&mut stream, percent, outage.contains(&world.now()));
                world.note(format!("the bucket has {params:?}"));
                bucket.set_params(params);
                let period_end = world.now() + Duration::from_millis(stream.between(1, PERIOD_MS_MAX));
                let changes = [outage.start, outage.end].into_iter().filter(|time| *time > world.now());
                world.sleep_until(changes.fold(period_end.min(end), Ord::min).0).await;
            }
            bucket.set_params(BucketParams::default());
        });
    }

    /// The leaders must list every remote segment again. The later phases read all records.
    async fn delete_segment_list(&self) -> PhaseResult {
        // A late put of a deleted topic would leave an object that no broker knows of.
        self.world.sleep(LONG_DELAY).await;
        self.wait_for_tiers().await?;
        if self.describe_tiers().await.is_some_and(|state| self.recorder.store_describes(&state)) {
            self.recorder.faults(|faults, now| faults.begin(FAULT, FaultKind::Bucket, None, now));
            self.as_client("tier-admin", tiers::delete_segment_list).await;
            // Brokers that stop before they own the store again need the operator.
            self.world.sleep(NOTICE_TIME).await;
            self.wait_for_tiers().await?;
        }
        Ok(())
    }

    async fn wait_for_tiers(&self) -> PhaseResult {
        let deadline = self.now() + self.limit();
        loop {
            self.world.sleep(CHECK_EVERY).await;
            let (state, is_late) = (self.describe_tiers().await, self.now() > deadline);
            match state {
                Some(state) if is_late || !self.recorder.has_remote_work(&state) => {
                    self.recorder.tiers(Observed::Settled(Box::new(state)));
                    self.recorder.faults(|faults, now| faults.heal(FAULT, now + LONG_DELAY));
                    return Ok(());
                }
                None if is_late => return Err(self.stuck("the tiered topics could not be described")),
                _ => {}
            }
        }
    }

    async fn describe_tiers(&self) -> Option<State> {
        let (mut state, dirs) = self.as_client("tier-auditor", tiers::describe).await?;
        state.now_ms = self.scenario.has_steady_clocks().then(|| self.harness.clock().wall_ms());
        // After a long downtime, the brokers distrust their clocks.
        state.now_ms.take_if(|_| self.scenario.extremes.downtime_h > 0);
        for broker in &self.brokers {
            for log in broker.all_files().flat_map(|files| data_dir::summaries(&files, |_| Offset::ZERO)) {
                let own = dirs.get(&log.dir).filter(|(_, replicas)| replicas.contains(&broker.id));
                if let Some(partition) = own.and_then(|(key, _)| state.partitions.get_mut(key)) {
                    partition.replicas.insert(BrokerId(broker.id), log);
                }
            }
        }
        Some(state)
    }
}

/// Half of the kinds of faults get a chance. In an outage, all requests fail or are slow.
fn random_params(stream: &mut Stream, percent: u32, is_outage: bool) -> BucketParams {
    let mut chance = || (stream.below(2) * stream.below(u64::from(percent) * 10_000 + 1)) as u32;
    let mut params = BucketParams {
        long_delay_us: LONG_DELAY.as_micros() as u64,
        // Each of these holds a job for seconds.
        slow_ppm: chance() / 8,
        unavailable_ppm: chance(),
        lost_response_ppm: chance(),
        late_ppm: chance(),
        short_read_ppm: chance(),
        corrupt_read_ppm: chance(),
        missing_object_ppm: chance(),
        ..BucketParams::default()
    };
    if is_outage {
        *[&mut params.unavailable_ppm, &mut params.slow_ppm, &mut params.late_ppm][stream.index(3)] =
            1_000_000;
    }
    params
}
