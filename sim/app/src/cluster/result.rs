//! The end of a run: its findings, its hints, and the data of its report.

use super::{Cluster, Outcome, State};
use crate::findings::{Finding, Log, Row, Symptoms};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The time for the requests that the application sent just before its exit.
const LAST_REQUESTS: Duration = Duration::from_millis(300);
/// A report has this many of the last events and rows.
const EVENTS_MAX: usize = 50_000;
const ROWS_MAX: usize = 20_000;

/// The report has the records of deleted topics up to this size.
const DELETED_BYTES_MAX: usize = 64 << 20;

type Logs = BTreeMap<(String, i32), Log>;

impl Cluster {
    /// Looks for findings and checks the brokers, without pacing.
    pub(super) async fn finish(&self, has_report: bool) -> Outcome {
        let ended = self.world.now_nanos();
        self.world.note("the run has ended");
        self.end_faults();
        self.state().signals = None;
        self.world.sleep(LAST_REQUESTS).await;
        self.state().connections.reset(|_| true);
        self.heal().await.unwrap_or_else(|why| self.fail(why));
        let mut needed = self.state().analysis.used_logs();
        needed.extend(self.state().analysis.needed_logs());
        let (logs, unread) = self.read_logs(needed).await;
        self.nodes.check_disks().await;

        let (recorder, hash) = (self.nodes.recorder(), self.world.hash());
        let mut outcome = self.state().outcome.clone();
        outcome.findings = self.findings(&logs, unread, true);
        let logs = Logs::from_iter(std::mem::take(&mut self.state().deleted_logs).into_iter().chain(logs));
        outcome.profile.output_records = self.state().analysis.output_records(&logs);
        if self.setup.services.programs > 0 {
            outcome.profile.results = self.state().analysis.results(&logs);
        }
        let changes = outcome.profile.results.findings(&self.setup.usual.results, ended);
        let stalled = Vec::from_iter(outcome.hints.extract_if(.., |it| it.name == "stalled_consumer"));
        let needs_cause = outcome.failure.is_some() || !changes.is_empty() || !stalled.is_empty();
        let causes = if needs_cause { self.hints(&outcome, &logs) } else { Vec::new() };
        outcome.hints = [stalled, causes, self.state().analysis.advice()].concat();
        outcome.findings.extend(changes);
        self.name_tests(&mut outcome.hints);
        outcome.violations = recorder.violations();
        for rule in recorder.rule_counts() {
            outcome.rules.push((rule.invariant.into(), rule.rule.name().into(), rule.count));
        }
        let state = &*self.state();
        outcome.hash = format!("{hash}-{:08x}", state.sent_crc);
        outcome.has_idle_services = self.setup.services.programs > 0
            && outcome.connections > 0
            && !state.analysis.table.has_service_records();
        if state.processes.lacks_login {
            outcome.warnings.push("a client sent a request without the login that --sasl requires".into());
        }
        outcome.fault_names = state.analysis.table.faults.iter().map(|it| it.name.clone()).collect();
        if self.setup.has_command && state.processes.has_unknown_reader {
            outcome.warnings.push(UNKNOWN_READER.into());
        }
        outcome.report = has_report.then(|| report(state, &outcome, &logs, ended));
        outcome
    }

    /// A suite often deletes its topics, which would leave no evidence.
    pub(super) async fn analyse_before_deletion(&self, topics: &[String]) {
        let mut used = self.state().analysis.used_logs();
        used.retain(|(topic, _)| topics.contains(topic));
        let (logs, unread) = self.read_logs(used).await;
        let mut findings = self.findings(&logs, None, false);
        let state = &mut *self.state();
        let new = findings.split_off(state.outcome.findings.len());
        let own = new.into_iter().filter(|it| it.topic.as_ref().is_some_and(|topic| topics.contains(topic)));
        state.outcome.findings.extend(own);
        state.outcome.warnings.extend(unread.map(|it| it.what));
        for (partition, log) in logs {
            state.deleted_bytes += log.batches.iter().map(|batch| batch.len()).sum::<usize>();
            if state.deleted_bytes <= DELETED_BYTES_MAX {
                state.deleted_logs.insert(partition, log);
            }
        }
    }

    pub(super) async fn findings_so_far(&self) -> Vec<Finding> {
        let needed = self.state().analysis.needed_logs();
        let (logs, unread) = self.read_logs(needed).await;
        self.findings(&logs, unread, false)
    }

    /// Those that the outcome has already, and then the new ones.
    fn findings(&self, logs: &Logs, unread: Option<Finding>, has_ended: bool) -> Vec<Finding> {
        let mut findings = self.state().outcome.findings.clone();
        let known = BTreeSet::from_iter(findings.iter().map(|it| (it.name.clone(), it.at)));
        let all = self.state().analysis.findings(logs, has_ended).into_iter().chain(unread);
        findings.extend(all.filter(|it| !known.contains(&(it.name.clone(), it.at))));
        self.name_tests(&mut findings);
        findings
    }

    fn hints(&self, outcome: &Outcome, logs: &Logs) -> Vec<Finding> {
        let usual = &self.setup.usual.output_records;
        let counts = outcome.profile.output_records.iter();
        let symptoms = Symptoms {
            output: outcome
                .failed_test()
                .and_then(|test| test.failure.as_deref())
                .unwrap_or(outcome.output()),
            records: counts.filter_map(|(topic, now)| Some((&**topic, *usual.get(topic)?, *now))).collect(),
            uncommitted: outcome.hints.clone(),
            time: outcome.failed_test().map(|test| test.began..test.ended.unwrap_or(u64::MAX)),
        };
        self.state().analysis.hints(logs, &symptoms)
    }
}

const UNKNOWN_READER: &str = "the process of a consumer is unknown, as in a container or without /proc. So its \
                              group is unknown too, and skipped_records and the hints are not checked for it";

/// What the page for the application's developer shows. Its times are milliseconds since the start.
fn report(state: &State, outcome: &Outcome, logs: &Logs, ended: u64) -> Value {
    let (table, start) = (&state.analysis.table, state.started_at);
    let ms = |at: u64| ((at as f64 - start as f64) / 1e3).round() / 1e3;
    let (causes, (events, omitted)) = (Vec::from_iter(outcome.causes()), table.events(EVENTS_MAX, ms));
    let (mut rows, mut warnings) = (state.analysis.rows(logs, &causes), outcome.warnings.clone());
    if omitted > 0 {
        warnings.push(format!("the report omits the first {omitted} events"));
    }
    if rows.len() > ROWS_MAX {
        warnings.push(format!("the table of records omits {} rows", rows.len() - ROWS_MAX));
        rows.sort_by_cached_key(|row| !causes.iter().any(|cause| is_about(cause, row)));
        rows.truncate(ROWS_MAX);
        rows.sort_by(|one, other| (&one.partition, one.start).cmp(&(&other.partition, other.start)));
    }
    let cause = |it: &Finding, kind: &str| {
        let records = it
            .records
            .as_ref()
            .map(|(name, it)| json!({"partition": name, "start": it.start, "end": it.end}));
        let process = Some(&it.process).filter(|name| !name.is_empty());
        json!({
            "kind": if it.is_broker_bug { "broker" } else { kind },
            "name": it.name, "what": it.what, "remedy": it.remedy, "at": ms(it.at), "process": process,
            "fault": table.fault_before(it.at), "test": it.test, "records": records,
        })
    };
    let violations = outcome.violations.iter().map(|it| {
        let (name, what) = (format!("{} ({})", it.invariant, it.checker), it.what.clone());
        let remedy = "This is a bug in Tidemark. Report it with the input log of this run.".into();
        cause(&Finding { name, what, remedy, at: it.time, ..Finding::default() }, "broker")
    });
    let kind = |index: usize| if index < outcome.findings.len() { "finding" } else { "hint" };
    let causes = violations.chain(causes.iter().enumerate().map(|(index, it)| cause(it, kind(index))));
    let failure = outcome.failure.as_ref().map(|(at, why)| {
        let test = outcome.failed_test();
        let (at, output) = (test.and_then(|it| it.ended).unwrap_or(*at), outcome.output());
        json!({"at": ms(at), "what": why.lines().next(), "output": output, "test": test.map(|it| &it.name)})
    });
    let faults = table.faults.iter().map(
        |it| json!({"name": it.name, "what": it.what, "at": ms(it.at), "ms": it.ms, "process": it.process}),
    );
    let tests = (outcome.tests.iter())
        .map(|it| json!({"name": it.name, "at": ms(it.began), "until": ms(it.ended.unwrap_or(ended))}));
    let mut output = Vec::from_iter(
        state.processes.output.iter().flat_map(|(name, all)| all.iter().map(move |it| (name, it))),
    );
    output.sort_by_key(|(_, (at, _))| *at);
    let output =
        output.into_iter().map(|(name, (at, text))| json!({"at": ms(*at), "process": name, "text": text}));
    let processes = BTreeSet::from_iter(events.iter().filter_map(|event| event["process"].as_str()));
    json!({
        "end": ms(ended), "failure": failure, "causes": Vec::from_iter(causes), "faults": Vec::from_iter(faults),
        "tests": Vec::from_iter(tests), "processes": processes, "events": events, "records": rows,
        "output": Vec::from_iter(output), "warnings": warnings,
    })
}

fn is_about(cause: &Finding, row: &Row) -> bool {
    cause
        .records
        .as_ref()
        .is_some_and(|(partition, it)| *partition == row.partition && it.contains(&row.start))
}
