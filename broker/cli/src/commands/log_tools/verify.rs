//! `tidemark log verify`. As text it prints each log's findings once that log is verified.

use super::target::{Part, Target};
use crate::commands::admin::report::{Output, Report, count, format_size};
use crate::commands::bootstrap;
use crate::exit::Exit;
use clap::Args;
use log::offline::{DataDir, FileKind, Finding, LogCheck, METADATA_TOPIC, Severity};
use model::Offset;
use model::text::escape;
use runtime::Runtime;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::path::PathBuf;

/// Options of `tidemark log verify`.
#[derive(Debug, Args)]
pub struct Verify {
    /// A data directory (log.dirs), a partition's directory or a file.
    #[arg(required = true, value_name = "PATH")]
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
    segments: u64,
    records: u64,
    bytes: u64,
}

impl Verify {
    pub fn run(&self, output: Output) -> Result<(), Exit> {
        let targets: Vec<Target> =
            self.paths.iter().map(|path| Target::new(path)).collect::<Result<_, _>>()?;
        let mut totals = Totals { is_json: output.is_json(), ..Totals::default() };
        for target in &targets {
            target.run(async |rt| totals.verify(&rt, target).await)??;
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
    async fn verify(&mut self, rt: &impl Runtime, target: &Target) -> Result<(), Exit> {
        let failed = |error| target.failed(error);
        let _lock = target.lock_for_reading(rt.disk()).await?;
        let data = DataDir::open(rt.disk().clone(), rt.boot().as_deref()).await.map_err(failed)?;
        match &target.part {
            // Only the logs tell whether they need the journal's corrupt bytes.
            Part::DataDir | Part::File(_, FileKind::Journal) => {
                self.add_findings(target, &data.findings)?;
                let mut found = BTreeSet::new();
                for name in data.partitions().await.map_err(failed)? {
                    let check = data.check_log(&name.dir()).await.map_err(failed)?;
                    self.add_log(target, &check)?;
                    found.extend((check.segments > 0 || !check.findings.is_empty()).then_some(name));
                }
                if !self.has_corrupt_metadata {
                    self.add_findings(target, &data.replicas().await.map_err(failed)?.absent_logs(&found))?;
                }
                Ok(())
            }
            Part::Log(dir) => {
                target.require_known(dir, data.partitions().await.map_err(failed)?)?;
                self.add_log(target, &data.check_log(dir).await.map_err(failed)?)
            }
            Part::File(path, kind) => {
                self.add_log(target, &data.check_file(path, *kind).await.map_err(failed)?)
            }
        }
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
