//! Defines a suite: its programs, the clusters they need, and how to parse their output.

use crate::cluster::Implementation;
use crate::process::{self, ProcessResult};
use std::collections::BTreeMap;
use std::fmt;
use std::path::Path;
use std::process::Command;
use std::str::FromStr;
use std::time::{Duration, Instant};
use tidemark_tests::Peers;

/// A third-party test suite.
pub(crate) struct Suite {
    /// The name on the command line and of the results file.
    pub(crate) name: &'static str,
    /// The client or tool and its version.
    pub(crate) version: &'static str,
    /// Fetches and builds the suite in its own directory, if necessary. An error names the missing
    /// prerequisite.
    pub(crate) prepare: fn(&Path) -> Result<Vec<Part>, String>,
}

/// The cases that run on one cluster.
pub(crate) struct Part {
    /// The number of nodes.
    pub(crate) nodes: usize,
    /// Broker settings that override the defaults. `{id}` is replaced by the node ID.
    pub(crate) settings: &'static [&'static str],
    /// The cases, which run sequentially.
    pub(crate) cases: Vec<Case>,
}

/// A program that runs one test or several.
pub(crate) struct Case {
    pub(crate) name: String,
    pub(crate) command: Box<dyn Fn(&Peers) -> Command>,
    /// The timeout.
    pub(crate) timeout: Duration,
    /// Parses the test outcomes from the output. A test that other runs reported counts as failed if it is
    /// missing here.
    pub(crate) parse: Box<dyn Fn(&ProcessResult) -> Outcomes>,
}

/// Outcomes by test name.
pub(crate) type Outcomes = BTreeMap<String, Outcome>;

/// The outcome of a test.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Outcome {
    Passed,
    Failed,
    /// The test skipped itself.
    Skipped,
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Outcome::Passed => "passed",
            Outcome::Failed => "failed",
            Outcome::Skipped => "skipped",
        })
    }
}

impl FromStr for Outcome {
    type Err = String;

    fn from_str(text: &str) -> Result<Outcome, String> {
        let all = [Outcome::Passed, Outcome::Failed, Outcome::Skipped];
        let found = all.into_iter().find(|outcome| outcome.to_string() == text);
        found.ok_or_else(|| format!("invalid outcome {text:?}"))
    }
}

/// Runs each case whose name contains one of `texts` once, on fresh clusters. Output is saved under
/// `cache_dir`.
pub(crate) fn round(
    parts: &[Part],
    side: Implementation,
    texts: &[&str],
    cache_dir: &Path,
) -> Result<Outcomes, String> {
    println!("{side}");
    let output_dir = cache_dir.join("said").join(format!("{side:?}"));
    std::fs::create_dir_all(&output_dir).map_err(|why| format!("{}: {why}", output_dir.display()))?;
    let mut outcomes = Outcomes::new();
    for part in parts {
        let mut cases =
            part.cases.iter().filter(|case| texts.iter().any(|text| case.name.contains(text))).peekable();
        if cases.peek().is_none() {
            continue;
        }
        let cluster = side.start(part.nodes, part.settings)?;
        for case in cases {
            let began = Instant::now();
            let file = output_dir.join(case.name.replace('/', "-"));
            let ended = process::run(&mut (case.command)(&cluster), case.timeout, &file)?;
            let reported = (case.parse)(&ended);
            for (test, outcome) in &reported {
                println!("  {outcome:<7} {test} ({} s)", began.elapsed().as_secs());
            }
            outcomes.extend(reported);
        }
    }
    Ok(outcomes)
}
