//! `tidemark log verify`. As text it prints each log's findings once that log is verified.

use super::selection::{Selection, Survey};
use super::target::{Part, Target};
use crate::arguments::Arguments;
use crate::commands::admin::report::{Output, Report, count, format_size};
use crate::commands::bootstrap;
use crate::exit::Exit;
use clap::Args;
use log::PartitionName;
use log::offline::{DataDir, FileKind, Finding, LogCheck, METADATA_TOPIC, Severity, future_partition};
use model::text::escape;
use model::{CollectByInsert, Offset};
use runtime::Runtime;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// The remedy if a command has only some of a node's directories.
pub const NAME_ALL: &str = "name all its directories, or give its settings with --config";

/// Options of `tidemark log verify`.
#[derive(Debug, Args)]
pub struct Verify {
    /// A data directory (log.dirs), a partition's directory or a file.
    /// Defaults to all directories in the node's settings.
    #[arg(value_name = "PATH")]
    paths: Vec<PathBuf>,
}

/// What has been verified so far.
#[derive(Default)]
struct Totals {
    is_json: bool,
    logs: Vec<Value>,
    findings: Vec<Value>,
    worst: Option<Severity>,
    has_corrupt_metadata: bool,
    /// The partitions that have a log or a finding, in each data directory that is verified as a whole.
    found: BTreeMap<PathBuf, BTreeSet<PartitionName>>,
    segments: u64,
    records: u64,
    bytes: u64,
}

impl Verify {
    pub fn run(&self, arguments: &Arguments, output: Output) -> Result<(), Exit> {
        let selection = Selection::new(arguments, &self.paths)?;
        let survey = selection.survey();
        let mut totals = Totals { is_json: output.is_json(), ..Totals::default() };
        for dir in &selection.unformatted {
            let message = "missing or not formatted; mount its disk, or format a new one";
            let above = Target { root: PathBuf::new(), part: Part::DataDir };
            totals.add_findings(&above, &[Finding::new(Severity::Corrupt, dir, message)])?;
        }
        for target in &selection.targets {
            target.run(async |rt| totals.verify(&rt, target, &survey).await)??;
        }
        for target in &selection.targets {
            totals.add_absent_logs(target, &survey)?;
        }
        let Totals { logs, findings, worst, segments, records, bytes, .. } = totals;
        let (status, advice) = match worst {
            _ if totals.has_corrupt_metadata => (
                "corrupt",
                "; no node repairs its metadata log, and the preview of `tidemark log salvage` names the next step",
            ),
            Some(Severity::Corrupt) => (
                "corrupt",
                "; a node repairs itself from an intact replica, and `tidemark log salvage` is for the last copy",
            ),
            Some(Severity::Repairable) => {
                ("repairable", "; the next start repairs it, and nothing is corrupt")
            }
            _ => ("intact", ""),
        };
        let (segments, records) = (count(segments as usize, "segment"), count(records as usize, "record"));
        let line = format!("{status}: verified {segments} with {records} ({}){advice}", format_size(bytes));
        output.print(Report::lines([line], json!({"status": status, "logs": logs, "findings": findings})))?;
        if worst == Some(Severity::Corrupt) { Err(Exit::Unhealthy) } else { Ok(()) }
    }
}

impl Totals {
    async fn verify(&mut self, rt: &impl Runtime, target: &Target, survey: &Survey) -> Result<(), Exit> {
        let failed = |error| target.failed(error);
        let _lock = target.lock_for_reading(rt.disk()).await?;
        let data = DataDir::open(rt.disk().clone(), rt.boot(rt.disk()).as_deref()).await.map_err(failed)?;
        match &target.part {
            // Only the logs tell whether they need the journal's corrupt bytes.
            Part::DataDir | Part::File(_, FileKind::Journal) => {
                self.add_findings(target, &data.findings)?;
                let mut found = BTreeSet::new();
                for name in data.partitions().await.map_err(failed)? {
                    if !self.compare_locations(target, survey, &name)? {
                        continue;
                    }
                    let check = data.check_log(&name.dir()).await.map_err(failed)?;
                    self.add_log(target, &check)?;
                    found.extend((check.segments > 0 || !check.findings.is_empty()).then_some(name));
                }
                self.found.insert(target.root.clone(), found);
                let copies = data.unfinished_copies().await.map_err(failed)?;
                self.add_findings(target, &Vec::from_iter(copies.iter().map(|dir| unfinished_copy(dir))))
            }
            Part::Log(dir) if future_partition(dir).is_some() => {
                self.add_findings(target, &[unfinished_copy(dir)])
            }
            Part::Log(dir) => {
                target.require_known(dir, data.partitions().await.map_err(failed)?)?;
                if let Some(name) = dir.to_str().and_then(PartitionName::from_dir)
                    && !self.compare_locations(target, survey, &name)?
                {
                    return Ok(());
                }
                self.add_log(target, &data.check_log(dir).await.map_err(failed)?)
            }
            Part::File(path, kind) => {
                self.add_log(target, &data.check_file(path, *kind).await.map_err(failed)?)
            }
        }
    }

    /// Reports a partition that another directory of the node has. Returns whether to verify it here.
    fn compare_locations(
        &mut self,
        target: &Target,
        survey: &Survey,
        name: &PartitionName,
    ) -> Result<bool, Exit> {
        let is_here = target.root.join(name.dir()).exists();
        let other = survey.other_location(&target.root, name).map(Path::display);
        let (severity, message) = match &other {
            Some(other) if is_here => (
                Severity::Repairable,
                format!(
                    "the partition is also in {other}; the next start uses the one that the metadata names"
                ),
            ),
            Some(other) => {
                (Severity::Note, format!("a checkpoint lists the partition, which has moved to {other}"))
            }
            None if !is_here && survey.is_partial(&target.root) => {
                (Severity::Note, format!("it may have moved to another directory of the node; {NAME_ALL}"))
            }
            None => return Ok(true),
        };
        self.add_findings(target, &[Finding::new(severity, name.dir(), message)])?;
        Ok(is_here || other.is_none())
    }

    /// Reports the replicas that no directory of a node has, if `target` has the node's metadata log.
    fn add_absent_logs(&mut self, target: &Target, survey: &Survey) -> Result<(), Exit> {
        let own = survey.node(&target.root).next().and_then(|(_, own)| own.replicas.as_ref());
        let is_checked = self.found.contains_key(&target.root) && !self.has_corrupt_metadata;
        let Some(replicas) = own.filter(|_| is_checked) else { return Ok(()) };
        let found = survey.node(&target.root).flat_map(|(root, it)| self.found.get(root).unwrap_or(&it.logs));
        let mut absent = replicas.absent_logs(&found.cloned().collect_by_insert());
        if !absent.is_empty() && survey.is_partial(&target.root) {
            let replicas = count(absent.len(), "replica");
            let message = format!(
                "the node has further log directories, which may hold its other {replicas}; {NAME_ALL}"
            );
            absent = vec![Finding::new(Severity::Note, "", message)];
        }
        self.add_findings(target, &absent)
    }

    fn add_log(&mut self, target: &Target, check: &LogCheck) -> Result<(), Exit> {
        self.has_corrupt_metadata |= check.is_corrupt() && check.dir.ends_with(format!("{METADATA_TOPIC}-0"));
        self.segments += check.segments;
        self.records += check.records;
        self.bytes += check.bytes;
        self.logs.push(json!({
            "path": target.root.join(&check.dir).to_string_lossy(),
            "corrupt": check.is_corrupt(),
            "start_offset": check.start.0,
            "end_offset": check.end.0,
            "segments": check.segments,
            "batches": check.batches,
            "records": check.records,
            "bytes": check.bytes,
        }));
        self.add_findings(target, &check.findings)
    }

    fn add_findings(&mut self, target: &Target, findings: &[Finding]) -> Result<(), Exit> {
        for finding in findings {
            self.worst = self.worst.max(Some(finding.severity));
            match self.is_json {
                true => self.findings.push(finding_json(target, finding)),
                false => bootstrap::print(&format!("{}\n", escape(&finding_line(target, finding))))?,
            }
        }
        Ok(())
    }
}

fn unfinished_copy(dir: &Path) -> Finding {
    Finding::new(Severity::Note, dir, "the unfinished copy of a move between directories; it is not verified")
}

fn severity_name(severity: Severity) -> &'static str {
    match severity {
        Severity::Note => "note",
        Severity::Repairable => "repairable",
        Severity::Corrupt => "corrupt",
    }
}

/// Names the offsets from `from` up to, but not including, `to`.
pub fn offsets(from: Offset, to: Option<Offset>) -> String {
    match to {
        Some(to) if to == from.plus(1) => format!("offset {from}"),
        Some(to) => format!("offsets {from} to {}", to.0 - 1),
        None => format!("any offsets from {from} on"),
    }
}

pub fn finding_line(target: &Target, finding: &Finding) -> String {
    let Finding { severity, path, bytes, lost_from, lost_to, message } = finding;
    let bytes =
        bytes.as_ref().map(|it| format!(", bytes {} to {}", it.start, it.end - 1)).unwrap_or_default();
    let lost = lost_from.map(|from| format!("; lost: {}", offsets(from, *lost_to))).unwrap_or_default();
    format!("{}: {}{bytes}: {message}{lost}", severity_name(*severity), target.root.join(path).display())
}

pub fn finding_json(target: &Target, finding: &Finding) -> Value {
    json!({
        "severity": severity_name(finding.severity),
        "path": target.root.join(&finding.path).to_string_lossy(),
        "position": finding.bytes.as_ref().map(|bytes| bytes.start),
        "size": finding.bytes.as_ref().map(|bytes| bytes.end - bytes.start),
        "first_lost_offset": finding.lost_from.map(|from| from.0),
        "last_lost_offset": finding.lost_to.map(|to| to.0 - 1),
        "message": finding.message,
    })
}
