//! Applies a scenario's [`Extremes`](sim_scenario::scenario::Extremes): logs that start at a large offset,
//! and a long downtime.

use super::{Broker, Phase, PhaseResult, Round, Run};
use model::time::Duration;
use sim_checkers::history::{Call, Reply, Step};
use sim_checkers::oracle::data_dir::Files;
use sim_scenario::scenario::TopicSpec;
use std::fmt::Write;

/// Interval between two looks at the brokers' disks.
const POLL: Duration = Duration::from_secs(3);
/// The checkpoint files that have an offset for each log.
const CHECKPOINTS: [&str; 3] =
    ["recovery-point-offset-checkpoint", "log-start-offset-checkpoint", "replication-offset-checkpoint"];
const HOUR_MS: i64 = 3_600_000;

pub(super) async fn hook(run: &Run, phase: Phase) -> PhaseResult {
    if phase == Phase::Prepare { run.move_logs().await } else { Ok(()) }
}

impl Run {
    /// Stops the cluster and moves the empty logs of the scenario's topics to its first offset. The disks
    /// then look as if all earlier records had been deleted, and the history says so too.
    async fn move_logs(&self) -> PhaseResult {
        let (first, topics) = (self.scenario.extremes.first_offset as i64, &self.scenario.topology.topics);
        if first == 0 {
            return Ok(());
        }
        let logs =
            |broker: &Broker| broker.all_files().map(|files| log_dirs(&files, topics).len()).sum::<usize>();
        let replicas: usize =
            topics.iter().map(|topic| topic.partitions as usize * topic.replicas as usize).sum();
        let deadline = self.now() + self.limit();
        while self.brokers.iter().map(logs).sum::<usize>() < replicas {
            if self.now() > deadline {
                return Err(self.stuck("the replicas of new topics were not created"));
            }
            self.world.sleep(POLL).await;
        }
        self.stop_and_scrub().await?;
        self.world.note(format!("moving the logs to offset {first}"));
        for broker in &self.brokers {
            broker.change_files(|files| moved(files, topics, first));
        }
        for topic in topics {
            for partition in 0..topic.partitions {
                let call = Call::DeleteRecords { topic: topic.name.clone(), partition, to: first };
                let op = self.recorder.invoke("admin", call);
                self.recorder.finish("admin", op, Step::Ok { reply: Reply::Offset { offset: first } });
            }
        }
        self.start_brokers();
        self.play(&[Phase::ReadBack(Round::Setup)]).await
    }

    /// Cuts the power of all brokers, and advances all wall clocks by the scenario's downtime.
    pub(super) fn cut_power(&self) {
        let hours = self.scenario.extremes.downtime_h;
        self.world.note("cutting power on all brokers");
        self.brokers.iter().for_each(Broker::power_off);
        if hours > 0 {
            self.world.note(format!("{hours} hours pass"));
            self.world.nodes().iter().for_each(|node| node.clock().jump_wall_ms(hours as i64 * HOUR_MS));
        }
    }
}

/// The topic and partition of each log of these topics.
fn log_dirs<'a>(files: &'a Files, topics: &[TopicSpec]) -> Vec<(&'a str, &'a str)> {
    let dirs = files.keys().filter_map(|path| path.strip_suffix("/partition.metadata")?.rsplit_once('-'));
    dirs.filter(|(name, _)| topics.iter().any(|topic| topic.name == *name)).collect()
}

/// The files of a data directory in which the empty logs of these topics start at `first` instead of 0.
fn moved(files: Files, topics: &[TopicSpec], first: i64) -> Files {
    let logs = log_dirs(&files, topics);
    let mut result = Files::new();
    for (path, bytes) in &files {
        let (dir, name) = path.rsplit_once('/').unwrap_or(("", path));
        if !dir.rsplit_once('-').is_some_and(|log| logs.contains(&log)) {
            result.insert(path.clone(), bytes.clone());
        } else if name != "leader-epoch-checkpoint" {
            let name = name.replace(&format!("{:020}", 0), &format!("{first:020}"));
            result.insert(format!("{dir}/{name}"), bytes.clone());
        }
    }
    for name in CHECKPOINTS {
        let old =
            files.get(name).map(|bytes| String::from_utf8_lossy(bytes).into_owned()).unwrap_or_default();
        let is_moved =
            |line: &&str| logs.iter().any(|(topic, index)| line.starts_with(&format!("{topic} {index} ")));
        let mut lines: Vec<String> =
            old.trim_end().lines().skip(2).filter(|line| !is_moved(line)).map(Into::into).collect();
        lines.extend(logs.iter().map(|(topic, index)| format!("{topic} {index} {first}")));
        let mut text = format!("0\n{}\n", lines.len());
        lines.iter().for_each(|line| writeln!(text, "{line}").expect("a string accepts every write"));
        result.insert(name.to_string(), text.into());
    }
    result
}
