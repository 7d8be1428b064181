//! `tidemark doctor`: checks a running cluster against the production checklist.

use super::report::{Output, Report, json_document, waiting_for_brokers};
use crate::arguments::Arguments;
use crate::commands::bootstrap::{self, Bootstrap};
use crate::exit::Exit;
use crate::output::eprintln_escaped;
use crate::private_file;
use clap::Args;
use client::admin::{Finding, Severity, passed_checks};
use serde_json::json;
use std::path::PathBuf;

/// Options of `tidemark doctor`.
#[derive(Debug, Args)]
pub struct Doctor {
    /// Also write the cluster's state to this new file, as JSON, for a bug report. It has names and
    /// addresses, but no secrets and no records.
    #[arg(long, value_name = "FILE")]
    bundle: Option<PathBuf>,

    #[command(flatten)]
    bootstrap: Bootstrap,

    #[command(flatten)]
    output: Output,
}

/// Prints the findings.
pub fn run(arguments: &Arguments, options: &Doctor) -> Result<(), Exit> {
    bootstrap::reject_settings(arguments)?;
    if let Some(path) = options.bundle.as_ref().filter(|path| path.exists()) {
        return Err(Exit::Usage(format!("{} exists: give --bundle the name of a new file", path.display())));
    }
    options.bootstrap.run(arguments, "tidemark-doctor", |rt, target| async move {
        let mut admin = target.connect(&rt).await?;
        let seen = bootstrap::with_progress(&rt, waiting_for_brokers, admin.examine()).await?;
        let findings = seen.findings();
        let passed = passed_checks(&findings);
        let lines = findings.iter().flat_map(|Finding { check, severity, finding, remedy }| {
            let severity = format!("{severity:?}").to_lowercase();
            [format!("{severity} ({check}): {finding}"), format!("  {remedy}")]
        });
        let last =
            format!("passed: {}", if passed.is_empty() { "no check".to_owned() } else { passed.join(", ") });
        options
            .output
            .print(Report::lines(lines.chain([last]), json!({"findings": findings, "passed": passed})))?;
        if let Some(path) = &options.bundle {
            let written = private_file::write(path, &json_document(&admin.bundle(&seen).await));
            written.map_err(|why| Exit::Client(format!("cannot write {}: {why}", path.display())))?;
            eprintln_escaped!("wrote {}; it names your topics, groups, users and hosts", path.display());
        }
        if findings.iter().all(|it| it.severity == Severity::Advice) { Ok(()) } else { Err(Exit::Unhealthy) }
    })
}
