//! Tests the simulated runtime: the conformance suite, process lifecycle and clocks.

use super::*;
use crate::trace::{ProcessEvent, RecordKind};
use ::runtime::{Disk, Event, File, OpenMode, Runtime, Task, conformance};
use bytes::Bytes;
use model::time::{Duration, Instant};
use model::{BrokerEpoch, BrokerId};
use std::path::Path;
use std::sync::{Arc, Mutex};

const SECOND: u64 = 1_000_000_000;

fn run<T, F, Fut>(seed: u64, main: F) -> Finished<T>
where
    F: FnOnce(World) -> Fut + Send + 'static,
    Fut: Future<Output = T>,
    T: Send + 'static,
{
    run_seed(seed, WorldParams::default(), main).unwrap_or_else(|failure| panic!("{failure}"))
}

#[test]
fn every_check_of_the_conformance_suite_passes() {
    for seed in 0..8 {
        run(seed, |world| async move {
            let node = world.node("b1");
            node.boot(|rt| async move { conformance::all(&rt).await });
            node.ended().await;
        });
    }
}

#[test]
fn panic_fails_the_seed() {
    let failure = run_seed(5, WorldParams::default(), |world| async move {
        let node = world.node("b1");
        node.boot(|_| async { panic!("an invariant broke") });
        node.ended().await;
    });
    assert_eq!(failure.unwrap_err().to_string(), "seed 5: an invariant broke");
}

#[test]
fn exceeding_time_limit_fails_the_seed() {
    let params = WorldParams { limit_s: 10, ..WorldParams::default() };
    let failure = run_seed(5, params, |world| async move { world.sleep(Duration::from_secs(20)).await });
    assert!(failure.unwrap_err().message.contains("time limit exceeded"));
}

/// Emits events and creates a file when dropped. A dead process must not be able to do either.
struct ActOnDrop(Option<SimRuntime>);

impl Drop for ActOnDrop {
    fn drop(&mut self) {
        let rt = self.0.take().expect("dropped once");
        rt.report(Event::Connected);
        let own = rt.clone();
        rt.spawn_detached("ghost", async move {
            own.report(Event::Disconnected);
            let file = own.disk().open(Path::new("ghost"), OpenMode::CreateNew).await;
            drop(file);
        });
    }
}

#[test]
fn killed_process_has_no_further_effects() {
    run(1, |world| async move {
        let records = Arc::new(Mutex::new(Vec::new()));
        let log = records.clone();
        world.subscribe(move |record| log.lock().unwrap().push(record.what.clone()));
        let node = world.node("b1");
        node.boot(|rt| async move {
            let _testament = ActOnDrop(Some(rt.clone()));
            std::future::pending::<()>().await;
        });
        world.sleep(Duration::from_secs(1)).await;
        node.kill();
        world.sleep(Duration::from_secs(1)).await;
        assert!(node.disk().live().files().next().is_none());
        let records = records.lock().unwrap().clone();
        assert_eq!(
            records,
            [RecordKind::Process(ProcessEvent::Booted), RecordKind::Process(ProcessEvent::Killed)]
        );
    });
}

#[test]
fn subscriber_may_kill_emitting_process() {
    run(1, |world| async move {
        let node = world.node("b1");
        let (victim, count) = (node.clone(), Arc::new(Mutex::new(0)));
        let seen = count.clone();
        world.subscribe(move |record| {
            if let RecordKind::Event(Event::Started { .. }) = record.what {
                *seen.lock().unwrap() += 1;
                victim.kill();
            }
        });
        node.boot(|rt| async move {
            let file = rt.disk().open(Path::new("f"), OpenMode::CreateNew).await.unwrap();
            rt.report(Event::Started { broker: BrokerId(1), epoch: BrokerEpoch(1) });
            // The process is now dead. The code runs until its next await, but has no effect.
            rt.report(Event::Started { broker: BrokerId(1), epoch: BrokerEpoch(1) });
            file.write_at(0, vec![Bytes::from_static(b"x")]).await.unwrap();
            unreachable!("a dead process resumed after an await");
        });
        node.ended().await;
        world.sleep(Duration::from_secs(1)).await;
        assert_eq!(*count.lock().unwrap(), 1);
        assert_eq!(node.disk().live().files().next(), Some((Path::new("f"), 0)));
    });
}

#[test]
fn harness_task_spawned_on_event_runs_while_process_is_paused() {
    run(1, |world| async move {
        let node = world.node("b1");
        let (victim, within) = (node.clone(), world.clone());
        let healed = Arc::new(Mutex::new(0));
        let count = healed.clone();
        world.subscribe(move |record| {
            let RecordKind::Event(Event::Started { .. }) = record.what else { return };
            let (victim, within, count) = (victim.clone(), within.clone(), count.clone());
            victim.pause();
            within.clone().spawn(async move {
                within.sleep(Duration::from_millis(5)).await;
                victim.resume();
                *count.lock().unwrap() += 1;
            });
        });
        node.boot(|rt| async move {
            rt.report(Event::Started { broker: BrokerId(1), epoch: BrokerEpoch(1) });
            std::future::pending().await
        });
        world.sleep(Duration::from_secs(1)).await;
        assert_eq!(*healed.lock().unwrap(), 1, "the process was never resumed");
    });
}

#[test]
fn machine_can_reboot_repeatedly() {
    run(1, |world| async move {
        let node = world.node("b1");
        for incarnation in 1..50 {
            let booted = node.boot(move |rt| async move {
                assert_eq!(rt.incarnation(), incarnation);
                let own = rt.clone();
                let task = rt.spawn("sleeper", async move { own.sleep_until(Instant(u64::MAX)).await });
                if incarnation % 3 == 0 {
                    return;
                }
                task.await.unwrap();
            });
            assert_eq!(booted, incarnation);
            world.sleep(Duration::from_millis(1)).await;
            match incarnation % 3 {
                0 => assert!(!node.is_up(), "its main has returned"),
                1 => node.kill(),
                _ => node.power_loss(),
            }
        }
    });
}

#[test]
fn paused_process_stops_and_resumes() {
    run(1, |world| async move {
        let node = world.node("b1");
        let ticks = Arc::new(Mutex::new(0));
        let count = ticks.clone();
        node.boot(move |rt| async move {
            loop {
                rt.sleep_until(rt.now() + Duration::from_millis(100)).await;
                *count.lock().unwrap() += 1;
            }
        });
        world.sleep(Duration::from_millis(1050)).await;
        let before = *ticks.lock().unwrap();
        assert_eq!(before, 10);
        node.pause();
        world.sleep(Duration::from_secs(10)).await;
        assert_eq!(*ticks.lock().unwrap(), before);
        node.resume();
        world.sleep(Duration::from_secs(1)).await;
        assert!((before + 10..=before + 11).contains(&*ticks.lock().unwrap()));
        node.pause();
        node.kill();
        world.sleep(Duration::from_secs(1)).await;
        assert!(!node.is_paused());
    });
}

#[test]
fn fast_clock_shortens_sleep() {
    run(1, |world| async move {
        let node = world.node("b1");
        node.clock().set_drift_ppm(100_000);
        let (before, wall) = (world.now_nanos(), node.clock().wall_ms());
        node.boot(|rt| async move {
            let start = rt.now();
            rt.sleep_until(start + Duration::from_secs(11)).await;
            assert!(rt.now().since(start) >= Duration::from_secs(11));
        });
        node.ended().await;
        let took = world.now_nanos() - before;
        assert!((10 * SECOND..10 * SECOND + SECOND / 100).contains(&took), "{took}");
        assert!((11_000..11_010).contains(&(node.clock().wall_ms() - wall)));
    });
}

#[test]
fn slowed_clock_extends_sleep() {
    run(1, |world| async move {
        let node = world.node("b1");
        node.boot(|rt| async move {
            let start = rt.now();
            rt.sleep_until(start + Duration::from_secs(10)).await;
            assert!(rt.now().since(start) >= Duration::from_secs(10));
        });
        world.sleep(Duration::from_secs(5)).await;
        node.clock().set_drift_ppm(-500_000);
        node.clock().jump_wall_ms(-3_600_000);
        node.ended().await;
        assert!(world.now_nanos() >= 15 * SECOND);
    });
}

#[test]
fn cancelled_sleep_leaves_event_queue() {
    run(1, |world| async move {
        let node = world.node("b1");
        node.boot(|rt| async move {
            for _ in 0..1000 {
                let own = rt.clone();
                let task = rt.spawn("sleeper", async move {
                    own.sleep_until(own.now() + Duration::from_secs(3600)).await;
                });
                rt.sleep_until(rt.now() + Duration::from_micros(10)).await;
                task.abort();
            }
        });
        node.ended().await;
        world.sleep(Duration::from_millis(1)).await;
        assert!(world.shared.lock().queue.len() < 10);
    });
}

#[test]
fn machines_have_different_monotonic_origins() {
    run(1, |world| async move {
        let (a, b) = (world.node("a"), world.node("b"));
        assert!(a.clock().now() != b.clock().now());
        assert!(a.clock().wall_ms().abs_diff(b.clock().wall_ms()) <= 1);
    });
}
