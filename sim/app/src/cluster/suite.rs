//! The tests that a suite announces. Each has its own faults, and the cluster heals after it.

use super::schedule::{FAULTS_MAX, FaultState, Source};
use super::{Cluster, State};
use crate::bridge::{Notice, Output, TestStart};
use crate::fault::{Fault, Kind};
use crate::findings::Finding;
use crate::mix;
use crate::plan::Profile;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

const SECOND_NS: u64 = 1_000_000_000;

/// A test that has begun.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct TestRun {
    pub name: String,
    pub began: u64,
    pub ended: Option<u64>,
    /// The faults of the setup that were injected in it.
    pub injected: Vec<Fault>,
    pub failure: Option<String>,
}

impl TestStart {
    /// The kinds that its seed draws from.
    pub(crate) fn kinds(&self) -> Result<Vec<Kind>, String> {
        match &self.faults {
            None => mix::kinds(if self.seed.is_some() { "default" } else { "none" }),
            Some(names) => {
                Ok(Result::<Vec<_>, _>::from_iter(names.iter().map(|it| mix::kinds(it)))?.concat())
            }
        }
    }
}

impl Finding {
    /// As the control API lists it.
    pub fn to_json(&self) -> Value {
        let Finding { name, what, remedy, topic, test, .. } = self;
        let is_fatal = self.is_fatal();
        json!({"name": name, "what": what, "remedy": remedy, "topic": topic, "test": test, "is_fatal": is_fatal})
    }
}

impl Cluster {
    pub(super) fn begin_test(&self, start: TestStart) -> Result<Value, String> {
        let mut named = start
            .faults
            .iter()
            .flatten()
            .filter(|name| *name != "default")
            .flat_map(|it| mix::kinds(it))
            .flatten();
        named.try_for_each(|kind| self.setup.allows(kind))?;
        let mut faults = mix::draw(start.seed.unwrap_or(0), &start.kinds()?);
        faults.extend(self.setup.test_faults.get(&start.name).cloned().unwrap_or_default());
        let (began, state) = (self.world.now_nanos(), &mut *self.state());
        if let Some(test) = state.outcome.tests.last().filter(|_| state.test.is_some()) {
            return Err(format!("{} is still running", test.name));
        }
        if state.outcome.tests.len() >= FAULTS_MAX {
            return Err(format!("a run has at most {FAULTS_MAX} tests"));
        }
        state.test = Some((Profile::default(), state.schedule.entries.len()));
        faults.into_iter().for_each(|fault| _ = state.schedule.add(fault, Source::Test, None));
        // A suite repeats a test, or reports the failure of its teardown.
        match state.outcome.tests.last_mut().filter(|last| last.name == start.name) {
            Some(last) => last.ended = None,
            None => state.outcome.tests.push(TestRun { name: start.name, began, ..TestRun::default() }),
        }
        self.output(Output::Notice(Notice::TestBegan));
        Ok(json!({}))
    }

    pub(super) async fn end_test(&self, failure: Option<String>) -> Result<Value, String> {
        let (test, had_requests, first) = self.close_test(failure).ok_or("no test is running")?;
        let (unmet, had_fault) = {
            let State { schedule, outcome, .. } = &mut *self.state();
            let unmet = schedule.take_unmet();
            outcome.unmet.extend(unmet.clone());
            schedule.cancel(|entry| entry.source != Source::Run);
            (unmet, schedule.entries[first..].iter().any(|it| it.state == FaultState::Injected))
        };
        // A command's exit code decides, because its suite may expect a failure or repeat the test.
        if let Some(why) = test.failure.as_ref().filter(|_| !self.setup.has_command) {
            self.fail(format!("{} failed\n{why}", test.name));
        }
        if had_fault || had_requests {
            self.end_outages().await?;
        }
        let all = if had_requests { self.findings_so_far().await } else { Vec::new() };
        let state = &mut *self.state();
        for finding in all.into_iter().skip(state.outcome.findings.len()) {
            state.analysis.forget(&finding);
            state.outcome.findings.push(finding);
        }
        let listed = std::mem::replace(&mut state.listed_findings, state.outcome.findings.len());
        let findings = &state.outcome.findings[listed..];
        let injected = state.analysis.table.faults.iter().filter(|it| it.at >= test.began).map(|it| &it.name);
        let unmet = Vec::from_iter(unmet.iter().map(Fault::to_string));
        let findings = Vec::from_iter(findings.iter().map(Finding::to_json));
        Ok(json!({"faults": Vec::from_iter(injected), "unmet": unmet, "findings": findings}))
    }

    /// Ends the running test. Returns it, whether it has sent requests, and its first entry of the schedule.
    pub(super) fn close_test(&self, failure: Option<String>) -> Option<(TestRun, bool, usize)> {
        let (now, state) = (self.world.now_nanos(), &mut *self.state());
        let ((profile, first), test) = (state.test.take()?, state.outcome.tests.last_mut()?);
        (test.ended, test.failure) = (Some(now), failure);
        let (had_requests, seconds) = (!profile.triggers.is_empty(), (now - test.began) / SECOND_NS);
        if had_requests {
            state.outcome.profile.tests.insert(test.name.clone(), Profile { seconds, ..profile });
        }
        Some((test.clone(), had_requests, first))
    }

    /// Gives each finding the test that was running at its time.
    pub(super) fn name_tests(&self, findings: &mut [Finding]) {
        let tests = &self.state().outcome.tests;
        for finding in findings {
            let test = tests[..tests.partition_point(|test| test.began <= finding.at)].last();
            finding.test =
                test.filter(|it| it.ended.is_none_or(|end| finding.at <= end)).map(|it| it.name.clone());
        }
    }
}
