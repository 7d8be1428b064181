//! `tidemark log salvage`. It is a preview unless `--execute` is given.
//!
//! A salvaged replica lacks records at offsets at which the other replicas have them, and replication never
//! compares those. So a partition with other replicas needs `--last-copy`.

use super::selection::{Selection, Survey};
use super::target::{Part, Target};
use super::verify::{NAME_ALL, finding_json, finding_line, offsets};
use crate::arguments::Arguments;
use crate::commands::admin::report::{Output, Report, comma_list, count, format_size};
use crate::exit::Exit;
use clap::Args;
use log::PartitionName;
use log::offline::{
    DataDir, LogCheck, METADATA_TOPIC, MarkerRepair, Outcome, Replicas, SalvageError, Severity,
    future_partition,
};
use model::Uuid;
use runtime::{Disk, Runtime};
use serde_json::{Value, json};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// Options of `tidemark log salvage`.
#[derive(Debug, Args)]
pub struct Salvage {
    /// A partition's directory, or a data directory (log.dirs) for all its corrupt logs.
    /// Defaults to all directories in the node's settings.
    #[arg(value_name = "PATH")]
    paths: Vec<PathBuf>,
    /// Also salvage a log that other nodes replicate, because none of them has an intact copy.
    #[arg(long)]
    last_copy: bool,
    /// Keep no record: rename the partition's directory to *-stray, so that the node starts with an empty
    /// log.
    #[arg(long, conflicts_with = "last_copy")]
    discard: bool,
    /// Change the files.
    #[arg(long)]
    execute: bool,
}

/// The work on one target.
struct Run<'a, D: Disk> {
    options: &'a Salvage,
    target: &'a Target,
    data: DataDir<D>,
    replicas: Replicas,
    survey: &'a Survey,
    totals: &'a mut Totals,
}

/// The report so far.
#[derive(Default)]
struct Totals {
    lines: Vec<String>,
    logs: Vec<Value>,
    kept: Vec<String>,
    failures: Vec<String>,
    /// The number of logs and checkpoints that are changed, or would be.
    changes: usize,
}

impl Salvage {
    pub fn run(&self, arguments: &Arguments, output: Output) -> Result<(), Exit> {
        let selection = Selection::new(arguments, &self.paths)?;
        selection.warn_of_unformatted();
        let names =
            selection.targets.iter().map(|target| self.partition(target)).collect::<Result<Vec<_>, _>>()?;
        let (survey, mut totals) = (selection.survey(), Totals::default());
        for (target, name) in selection.targets.iter().zip(names) {
            match target.run(async |rt| self.salvage(&rt, target, name, &survey, &mut totals).await).flatten()
            {
                // The report must name what has been changed in the directories before.
                Err(exit) if self.execute && !totals.kept.is_empty() => {
                    totals.failures.push(exit.to_string())
                }
                result => result?,
            }
        }
        output.print(totals.finish(self))
    }

    /// Checks a target, and returns its partition unless it is a whole data directory.
    fn partition(&self, target: &Target) -> Result<Option<PartitionName>, Exit> {
        let (name, path) = match &target.part {
            Part::DataDir if !self.discard => (None, target.root.clone()),
            Part::Log(dir) => (Some(dir), target.root.join(dir)),
            Part::DataDir => return Err(not_a_partition(&target.root)),
            Part::File(path, _) => return Err(not_a_partition(&target.root.join(path))),
        };
        if name.is_some_and(|dir| future_partition(dir).is_some()) {
            let why =
                "is the unfinished copy of a move between directories; name the partition's own directory";
            return Err(Exit::Usage(format!("{} {why}", path.display())));
        }
        if self.execute {
            reject_root(target)?;
        }
        let name = name.map(|dir| dir.to_str().and_then(PartitionName::from_dir));
        if !target.root.join("meta.properties").exists() || name == Some(None) {
            return Err(Exit::Usage(format!(
                "{} is not a partition in a data directory; `tidemark log dump --records` prints its intact records",
                path.display()
            )));
        }
        Ok(name.flatten())
    }

    async fn salvage(
        &self,
        rt: &impl Runtime,
        target: &Target,
        name: Option<PartitionName>,
        survey: &Survey,
        totals: &mut Totals,
    ) -> Result<(), Exit> {
        let (disk, failed) = (rt.disk(), |error| target.failed(error));
        let is_whole = matches!(target.part, Part::DataDir);
        let _lock = match self.execute {
            true => Some(target.lock_for_writing(disk).await?),
            false => target.lock_for_reading(disk).await?,
        };
        let data = DataDir::open(disk.clone(), rt.boot(disk).as_deref()).await.map_err(failed)?;
        let mut names = data.partitions().await.map_err(failed)?;
        let replicas = match survey.replicas(&target.root) {
            Some(replicas) => replicas.clone(),
            None => data.replicas().await.map_err(failed)?,
        };
        if let Some(name) = name {
            target.require_known(&name.dir(), names)?;
            names = [name].into();
        }
        let mut run = Run { options: self, target, data, replicas, survey, totals };
        if is_whole {
            run.checkpoints().await?;
        }
        for name in &names {
            if run.has_moved(name, is_whole) {
                continue;
            }
            match self.discard {
                true => run.discard(name, Uuid(std::array::from_fn(|_| rt.draw() as u8))).await?,
                false => run.salvage(name).await?,
            }
        }
        Ok(())
    }
}

fn not_a_partition(path: &Path) -> Exit {
    Exit::Usage(format!("{}: name a partition's directory", path.display()))
}

/// A broker could not write to files that root has created.
fn reject_root(target: &Target) -> Result<(), Exit> {
    match std::fs::metadata(target.root.join("meta.properties")).map(|file| file.uid()) {
        Ok(user @ 1..) if runtime_tokio::is_root() => {
            Err(target
                .failed(format!("its files belong to user {user}; run the command with sudo -u '#{user}'")))
        }
        _ => Ok(()),
    }
}

impl<D: Disk> Run<'_, D> {
    fn keep(&mut self, paths: impl IntoIterator<Item = PathBuf>) {
        for path in paths.into_iter().map(|path| self.target.root.join(path).display().to_string()) {
            self.totals.lines.push(format!("  kept {path}"));
            self.totals.kept.push(path);
        }
    }

    /// Whether only a checkpoint lists a partition here, and its log is or may be in another directory. A
    /// salvage would then create a second, empty log.
    fn has_moved(&mut self, name: &PartitionName, is_whole: bool) -> bool {
        let root = &self.target.root;
        let why = match self.survey.other_location(root, name) {
            _ if root.join(name.dir()).exists() || name.topic == METADATA_TOPIC => return false,
            Some(_) if is_whole => return true,
            Some(other) => format!("it has moved to {}", other.display()),
            None if self.survey.is_partial(root) => {
                format!("it may have moved to another directory of the node; {NAME_ALL}")
            }
            None => return false,
        };
        self.totals.failures.push(format!("{name} is not changed: {why}"));
        true
    }

    async fn checkpoints(&mut self) -> Result<(), Exit> {
        let files = self.data.corrupt_checkpoints();
        for finding in self.data.findings.iter().filter(|finding| finding.severity == Severity::Corrupt) {
            let line = finding_line(self.target, finding);
            match files.iter().any(|file| finding.path == Path::new(file)) {
                true => self.totals.lines.push(format!("{line}; the next start writes a new one")),
                false => self.totals.failures.push(format!("{line}; this file cannot be salvaged")),
            }
        }
        self.totals.changes += files.len();
        if self.options.execute {
            let kept = self.data.set_aside_checkpoints().await.map_err(|error| self.target.failed(error))?;
            self.keep(kept);
        }
        Ok(())
    }

    async fn salvage(&mut self, name: &PartitionName) -> Result<(), Exit> {
        let mut check = self.data.check_log(&name.dir()).await.map_err(|error| self.target.failed(error))?;
        if !check.is_corrupt() {
            return Ok(());
        }
        let refusal = check.refusal.clone().or_else(|| self.other_replicas(name));
        let may_be_tiered = self.may_be_tiered(name).await?;
        self.describe(name, &check, refusal.is_none(), may_be_tiered);
        if let Some(why) = refusal {
            self.totals.failures.push(format!("{name} is not salvaged: {why}"));
            return Ok(());
        }
        if self.options.execute {
            match self.data.salvage(name, &mut check, &self.replicas).await {
                Ok(kept) => self.keep(kept),
                Err(error) => {
                    let advice = match &error {
                        SalvageError::Disk(error) if error.is_shortage() => {
                            format!("free {}, and run the command again", format_size(check.space_needed()))
                        }
                        _ => "no original is lost, and the command can be repeated".to_owned(),
                    };
                    self.totals.failures.push(format!("{name} is not salvaged: {error}; {advice}"));
                    return Ok(());
                }
            }
        }
        self.totals.changes += 1;
        Ok(())
    }

    /// Why other replicas forbid the salvage, if they do.
    fn other_replicas(&self, name: &PartitionName) -> Option<String> {
        let others = match self.replicas.others(name) {
            _ if self.options.last_copy => return None,
            Some(others) if others.is_empty() => return None,
            Some(others) => format!("other nodes have replicas ({})", comma_list(&others)),
            None => "the metadata here does not show whether other nodes have replicas".to_owned(),
        };
        let remedy = match (name.topic == METADATA_TOPIC, self.replicas.is_voter()) {
            (false, _) => "start this node, which then fetches the lost records",
            (true, false) => "use --discard",
            (true, true) => "replace this controller's disk",
        };
        Some(format!(
            "{others}, and a salvaged replica would differ from them. If one is intact, {remedy}. If none is, add \
             --last-copy"
        ))
    }

    async fn may_be_tiered(&self, name: &PartitionName) -> Result<bool, Exit> {
        self.data.may_be_tiered(name, &self.replicas).await.map_err(|error| self.target.failed(error))
    }

    fn describe(&mut self, name: &PartitionName, check: &LogCheck, is_allowed: bool, may_be_tiered: bool) {
        let corrupt = || check.findings.iter().filter(|finding| finding.severity == Severity::Corrupt);
        let lost: i64 = check.lost().iter().map(|lost| lost.end.0 - lost.start.0).sum();
        let mut lines: Vec<String> = corrupt().map(|finding| finding_line(self.target, finding)).collect();
        let summary = match check.truncated_at {
            Some(end) => format!(
                "the metadata must have no gap, so every change from offset {end} on is lost, even if its record is \
                 intact; topics that were created since become *-stray"
            ),
            None => format!(
                "{} intact, {} lost",
                count(check.records as usize, "record"),
                count(lost as usize, "offset")
            ),
        };
        lines.extend(check.markers.iter().map(|repair| marker_line(name, repair)));
        if lost > 0 && may_be_tiered {
            lines.push(
                "if the topic is tiered, the broker serves the lost records that its store has".to_owned(),
            );
        }
        if !self.options.execute && check.space_needed() > 0 {
            lines.push(format!("needs {} of free space", format_size(check.space_needed())));
        }
        self.totals.lines.push(format!("{name}: {summary}"));
        self.totals.lines.extend(lines.iter().map(|line| format!("  {line}")));
        let range =
            |lost: &std::ops::Range<model::Offset>| json!({"first": lost.start.0, "last": lost.end.0 - 1});
        let marker = |it: &MarkerRepair| json!({"producer_id": it.producer.0, "first_offset": it.first.0, "outcome": outcome_name(it.outcome)});
        self.totals.logs.push(json!({
            "topic": name.topic,
            "partition": name.index.0,
            "refused": !is_allowed,
            "other_replicas": self.replicas.others(name),
            "intact_records": check.records,
            "lost_offsets": check.lost().iter().map(range).collect::<Value>(),
            "truncated_at": check.truncated_at.map(|end| end.0),
            "transactions": check.markers.iter().map(marker).collect::<Value>(),
            "space_needed": check.space_needed(),
            "findings": corrupt().map(|finding| finding_json(self.target, finding)).collect::<Value>(),
        }));
    }

    async fn discard(&mut self, name: &PartitionName, unique: Uuid) -> Result<(), Exit> {
        let (others, is_metadata) = (self.replicas.others(name), name.topic == METADATA_TOPIC);
        if is_metadata && self.replicas.is_voter() {
            let remedy = "salvage the log of the only controller, or replace the disk of one of several";
            self.totals
                .failures
                .push(format!("{name} is not discarded: a controller needs its metadata; {remedy}"));
            return Ok(());
        }
        let consequence = match &others {
            None if is_metadata => "discard it only if this node is not a controller".to_owned(),
            None => "the metadata here does not show whether another node has a replica".to_owned(),
            Some(others) if others.is_empty() && self.may_be_tiered(name).await? => {
                "no other node has a replica, so its offsets start again at 0, or after its remote segments"
                    .to_owned()
            }
            Some(others) if others.is_empty() => {
                "no other node has a replica, so its offsets start again at 0".to_owned()
            }
            Some(others) => format!("it fetches them again from another replica ({})", comma_list(others)),
        };
        self.totals.lines.push(format!("{name}: this node loses all its records; {consequence}"));
        self.totals
            .logs
            .push(json!({"topic": name.topic, "partition": name.index.0, "other_replicas": others}));
        self.totals.changes += 1;
        if self.options.execute {
            let kept = self.data.discard(name, &self.replicas, unique).await;
            self.keep(kept.map_err(|error| self.target.failed(error))?);
        }
        Ok(())
    }
}

impl Totals {
    fn finish(mut self, options: &Salvage) -> Report {
        let Salvage { execute, discard, .. } = *options;
        let outcome = match (execute, discard) {
            _ if self.changes == 0 => {
                self.failures.is_empty().then_some("nothing is corrupt, so nothing is changed")
            }
            (false, false) => {
                Some("preview: add --execute to salvage; the original files are kept as *.corrupt")
            }
            (false, true) => {
                Some("preview: add --execute to discard the partition; its directory is kept as *-stray")
            }
            (true, _) => Some("done: start the node, and remove what was kept once you no longer need it"),
        };
        self.lines.extend(outcome.map(str::to_owned));
        let json = json!({"executed": execute, "partitions": self.logs, "kept": self.kept});
        Report::lines(self.lines, json).with_failures(self.failures)
    }
}

fn outcome_name(outcome: Outcome) -> &'static str {
    match outcome {
        Outcome::Committed => "committed",
        Outcome::Aborted => "aborted",
        Outcome::AssumedAborted => "assumed_aborted",
        Outcome::LeftOpen => "left_open",
    }
}

fn marker_line(name: &PartitionName, repair: &MarkerRepair) -> String {
    let outcome = match repair.outcome {
        Outcome::Committed => "its commit marker is restored".to_owned(),
        Outcome::Aborted => "its abort marker is restored".to_owned(),
        Outcome::AssumedAborted => "its outcome is unknown, so it is aborted".to_owned(),
        Outcome::LeftOpen => {
            format!("it stays open; after the start, run `tidemark transactions find-hanging {}`", name.topic)
        }
    };
    let first = offsets(repair.first, Some(repair.first.plus(1)));
    format!("transaction of producer {} at {first}: {outcome}", repair.producer.0)
}
