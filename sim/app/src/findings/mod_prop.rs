//! Properties of the analysis under random failures and corrupt messages.

use super::Analysis;
use super::fixture::*;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::{Index, select};

/// The failed attempts of one request.
fn failures() -> impl Strategy<Value = Vec<Reply>> {
    let rejected = Rejected(ErrorCode::NotLeaderOrFollower);
    vec(select(vec![Dropped, ClosedAfterApply, ClosedBeforeApply, TimedOutAfterApply, rejected]), 0..3)
}

fn retry(run: &mut Run, failures: &[Reply], request: impl Fn(&mut Run, Reply)) {
    failures.iter().chain(&[Delivered]).for_each(|reply| request(run, *reply));
}

const ACTIONS: u8 = 5;

/// One action of a correct application, whose records are all equal.
fn act(run: &mut Run, action: u8, failures: &[Reply]) {
    run.topic = "orders";
    let end = run.log().end;
    retry(run, failures, |run, reply| run.fetch(true, reply));
    match action {
        0 => retry(run, failures, |run, reply| run.produce(idempotent("x x", 1, end as i32), reply)),
        1 => {
            retry(run, failures, |run, reply| run.commit(end, reply));
            run.offset_fetch(end, false);
        }
        _ => {
            retry(run, failures, |run, reply| run.commit_in_transaction(end, reply));
            run.topic = "out";
            retry(run, failures, |run, reply| run.write("x", reply));
            if action == 2 {
                run.analysis.application_killed();
                run.new_producer();
            } else {
                retry(run, failures, |run, reply| run.end(action == 3, reply));
            }
        }
    }
}

proptest! {
    #[test]
    fn correct_application_has_no_finding(version in 0..=18i16, actions in vec((0..ACTIONS, failures()), 1..15)) {
        let mut run = Run::new(version);
        for (action, failures) in actions {
            act(&mut run, action, &failures);
            prop_assert_eq!(run.findings(false), []);
        }
        run.assert_none();
    }

    #[test]
    fn duplicates_are_counted_exactly(restamps: bool, batches in vec(failures(), 1..8)) {
        let mut run = Run::new(13);
        for (index, failures) in batches.iter().enumerate() {
            retry(&mut run, failures, |run, reply| {
                let time = if restamps { run.now as i64 } else { 1 };
                run.produce(plain(&format!("a{index} b{index}"), time), reply);
            });
        }
        match 2 * batches.iter().flatten().filter(|reply| reply.is_applied()).count() {
            0 => run.assert_none(),
            surplus => drop(run.assert_only("duplicates", &format!("has {surplus} records too many"))),
        }
    }

    #[test]
    fn corrupt_messages_do_not_panic_or_stay_pending(version in 0..=18i16, edits in vec(any::<(Index, Index, u8, bool)>(), 1..40)) {
        let mut run = Run::new(version);
        (0..ACTIONS).for_each(|action| act(&mut run, action, &[TimedOutAfterApply]));
        for (exchange, position, byte, is_request) in edits {
            let (sent, frame) = exchange.get_mut(&mut run.exchanges);
            let message = if is_request { &mut sent.body } else { frame };
            let mut bytes = message.to_vec();
            *position.get_mut(&mut bytes) = byte;
            *message = bytes.into();
        }
        run.analysis = Analysis::checking_broker();
        for (sent, frame) in &run.exchanges {
            run.analysis.request(sent);
            run.analysis.response(sent, frame.clone(), true, sent.at);
        }
        prop_assert!(run.findings(true).is_sorted_by_key(|finding| finding.at));
        prop_assert!(run.analysis.pending.is_empty());
    }
}
