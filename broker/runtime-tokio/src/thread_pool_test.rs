//! Tests how a pool grows, shrinks and shuts down. The tests of the binary deny it threads.

use super::*;
use std::sync::{Barrier, mpsc};

fn join<T>(call: Call<T>) -> T {
    tokio::runtime::Builder::new_current_thread().build().unwrap().block_on(call.join())
}

#[test]
fn pool_grows_to_its_limit_and_keeps_one_idle_thread() {
    let pool = ThreadPool::with_idle_max("test", 3, Duration::from_millis(5)).unwrap();
    assert_eq!(pool.0.lock().threads, 1);
    for _ in 0..3 {
        let together = Arc::new(Barrier::new(4));
        let start = |_| {
            let together = together.clone();
            pool.spawn(move || _ = together.wait())
        };
        let calls: Vec<_> = (0..3).map(start).collect();
        let queued = pool.spawn(|| 7);
        assert_eq!(pool.0.lock().threads, 3);
        together.wait();
        calls.into_iter().for_each(join);
        assert_eq!(join(queued), 7);
        let timeout = Duration::from_secs(30);
        drop(pool.0.exited.wait_timeout_while(pool.0.lock(), timeout, |state| state.threads > 1));
        thread::sleep(Duration::from_millis(50));
        assert_eq!(pool.0.lock().threads, 1);
    }
}

#[test]
fn panic_reaches_the_caller_and_the_thread_continues() {
    let pool = ThreadPool::new("test", 1).unwrap();
    let call = pool.spawn::<()>(|| panic!("in a call"));
    assert!(catch_unwind(AssertUnwindSafe(|| join(call))).is_err());
    assert_eq!(join(pool.spawn(|| 7)), 7);
}

#[test]
fn shutdown_drops_queued_calls_and_waits_for_the_running_one_until_the_deadline() {
    let pool = ThreadPool::new("test", 1).unwrap();
    let ((started, has_started), (release, released)) = (mpsc::channel(), mpsc::channel::<()>());
    let mut running = pool.spawn(move || (started.send(()), released.recv()));
    let mut queued = pool.spawn(|| ());
    has_started.recv().unwrap();
    pool.shut_down(Some(Instant::now() + Duration::from_millis(10)));
    for call in [&mut queued, &mut pool.spawn(|| ())] {
        assert!(matches!(call.0.try_recv(), Err(oneshot::error::TryRecvError::Closed)));
    }
    drop(release);
    pool.shut_down(Some(Instant::now() + Duration::from_secs(30)));
    assert!(running.0.try_recv().is_ok());
    assert_eq!(pool.0.lock().threads, 0);
}
