//! Stores the result of each test in a file of its own: the commit, and then a line for each case.

use super::file_error;
use super::java::Test;
use crate::Outcome;
use std::fmt;
use std::path::PathBuf;

/// A test has the greatest status of its cases.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Status {
    NotApplicable,
    Passed,
    Failed,
}

impl Status {
    pub(super) const ALL: [Status; 3] = [Status::Passed, Status::Failed, Status::NotApplicable];

    fn name(self) -> &'static str {
        match self {
            Status::NotApplicable => "not applicable",
            Status::Passed => "passed",
            Status::Failed => "failed",
        }
    }
}

/// The run of a test with one of the clusters that it asks for.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Case {
    pub(super) status: Status,
    pub(super) reason: String,
}

impl Case {
    pub(super) fn parse(line: &str) -> Option<Case> {
        let (name, reason) = line.split_once('\t')?;
        let status = Status::ALL.into_iter().find(|status| status.name() == name)?;
        Some(Case { status, reason: reason.to_string() })
    }
}

#[derive(Debug, PartialEq, Eq)]
pub(super) struct TestResult {
    pub(super) commit: String,
    pub(super) cases: Vec<Case>,
}

impl TestResult {
    pub(super) fn status(&self) -> Status {
        self.cases.iter().map(|case| case.status).max().unwrap_or(Status::NotApplicable)
    }

    pub(super) fn reasons(&self, status: Status) -> impl Iterator<Item = &str> {
        self.cases.iter().filter(move |case| case.status == status).map(|case| case.reason.as_str())
    }
}

impl fmt::Display for TestResult {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        let status = self.status();
        match self.reasons(status).find(|reason| !reason.is_empty()) {
            Some(reason) => write!(f, "{}: {reason:.400}", status.name()),
            None => f.write_str(status.name()),
        }
    }
}

/// The results and logs of one broker implementation.
pub(super) struct Store {
    directory: PathBuf,
}

impl Store {
    pub(super) fn open(directory: PathBuf) -> Result<Store, String> {
        std::fs::create_dir_all(&directory).map_err(file_error(&directory))?;
        Ok(Store { directory })
    }

    /// An unreadable result counts as none, so the test runs again.
    pub(super) fn get(&self, test: &Test) -> Option<TestResult> {
        let text = std::fs::read_to_string(self.path(test, "result")).ok()?;
        let mut lines = text.lines();
        let commit = lines.next()?.to_string();
        Some(TestResult { commit, cases: lines.map(Case::parse).collect::<Option<_>>()? })
    }

    pub(super) fn put(&self, test: &Test, result: &TestResult) -> Outcome {
        let mut text = format!("{}\n", result.commit);
        for Case { status, reason } in &result.cases {
            text += &format!("{}\t{reason}\n", status.name());
        }
        let (partial, path) = (self.path(test, "partial"), self.path(test, "result"));
        std::fs::write(&partial, text)
            .and_then(|()| std::fs::rename(&partial, &path))
            .map_err(file_error(&path))
    }

    pub(super) fn remove(&self, test: &Test) -> Outcome {
        let path = self.path(test, "result");
        if path.exists() { std::fs::remove_file(&path).map_err(file_error(&path)) } else { Ok(()) }
    }

    pub(super) fn log(&self, test: &Test) -> PathBuf {
        self.path(test, "log")
    }

    fn path(&self, test: &Test, extension: &str) -> PathBuf {
        self.directory.join(format!("{}.{}.{extension}", test.class, test.method))
    }
}
