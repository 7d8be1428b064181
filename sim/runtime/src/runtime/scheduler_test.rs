//! Tests that schedulers delay tasks within their bounds, and only while delays are switched on.

use super::*;
use crate::runtime::{WorldParams, run_seed};
use ::runtime::Runtime;
use model::time::Duration;

/// Measurement error, in microseconds: each poll takes a little simulated time.
const NOISE_US: u64 = 20;

/// By how many microseconds each of 200 sleeps of one task ends late.
fn lateness(scheduler: Scheduler, on: bool) -> Vec<u64> {
    let run = run_seed(1, WorldParams::default(), move |world| async move {
        let (node, mut runtime) = (world.node("a"), None);
        node.set_scheduler(Some(scheduler));
        world.delay_tasks(on);
        node.boot(|own| {
            runtime = Some(own);
            std::future::pending()
        });
        let runtime = runtime.unwrap();
        let own = runtime.clone();
        let task = runtime.spawn("sleeper", async move {
            let mut late = Vec::new();
            for _ in 0..200 {
                let deadline = own.now() + Duration::from_millis(1);
                own.sleep_until(deadline).await;
                late.push((own.now().0 - deadline.0) / 1000);
            }
            late
        });
        task.await.unwrap()
    });
    run.unwrap().value
}

#[test]
fn starved_task_is_delayed_up_to_the_bound_and_runs_freely_in_between() {
    let scheduler = Scheduler::Starve { tasks_percent: 100, delay_us: 5_000 };
    let late = lateness(scheduler, true);
    assert!((4_000..5_000 + NOISE_US).contains(late.iter().max().unwrap()), "{late:?}");
    assert!(late.iter().filter(|us| **us < NOISE_US).count() > late.len() / 2, "{late:?}");
    assert_eq!(late, lateness(scheduler, true));
}

#[test]
fn task_passes_through_every_priority() {
    let late = lateness(Scheduler::Priorities { step_us: 100, change_every: 2 }, true);
    let mut ranks: Vec<u64> = late.iter().map(|us| us / 100).collect();
    ranks.sort_unstable();
    ranks.dedup();
    assert_eq!(ranks, [0, 1, 2, 3, 4, 5, 6, 7]);
}

#[test]
fn task_is_not_delayed_unless_chosen_and_switched_on() {
    for (tasks_percent, on) in [(0, true), (100, false)] {
        let late = lateness(Scheduler::Starve { tasks_percent, delay_us: 5_000 }, on);
        assert!(late.iter().all(|us| *us < NOISE_US), "{late:?}");
    }
}

#[test]
fn unbounded_delays_are_rejected() {
    assert!(Scheduler::Starve { tasks_percent: 1, delay_us: DELAY_US_MAX + 1 }.validate().is_err());
    assert!(Scheduler::Priorities { step_us: u64::MAX, change_every: 1 }.validate().is_err());
    assert!(Scheduler::Priorities { step_us: 1, change_every: 0 }.validate().is_err());
}
