//! Tests on which thread a task is polled, and that it ends as a task of tokio does.

use super::*;
use crate::thread_pool::ThreadPool;
use std::sync::atomic::{AtomicBool, Ordering};
use tokio::runtime::{Builder, Runtime};
use tokio::sync::mpsc;
use tokio::task::JoinHandle;

fn workers(count: usize) -> Runtime {
    Builder::new_multi_thread().worker_threads(count).thread_name("worker").enable_time().build().unwrap()
}

fn spawn<T: Send + 'static>(
    tokio: &Runtime,
    future: impl Future<Output = T> + Send + 'static,
) -> JoinHandle<T> {
    tokio.spawn(wrap(tokio.handle().clone(), future))
}

fn thread_name() -> String {
    std::thread::current().name().unwrap().to_owned()
}

/// The threads on which a task continues after each of many calls, and after a yield that follows each.
fn threads_after_calls() -> Vec<(String, String)> {
    let (tokio, pool) = (workers(2), ThreadPool::new("pool", 2).unwrap());
    let task = spawn(&tokio, async move {
        let mut names = Vec::new();
        for _ in 0..200 {
            pool.run(|| std::thread::sleep(Duration::from_micros(200))).await;
            let after_call = thread_name();
            runtime::yield_now().await;
            names.push((after_call, thread_name()));
        }
        names
    });
    tokio.block_on(task).unwrap()
}

#[test]
fn task_continues_on_the_thread_of_its_call_until_it_yields() {
    let names = threads_after_calls();
    // A thread that is preempted for long leaves the task to tokio.
    assert!(names.iter().any(|(after_call, _)| after_call == "pool"), "{names:?}");
    assert!(names.iter().all(|(_, after_yield)| after_yield == "worker"), "{names:?}");
}

#[test]
fn tasks_that_keep_waking_each_other_let_others_run() {
    let (tokio, is_stopped) = (workers(1), Arc::new(AtomicBool::new(false)));
    let ((ping, mut pings), (pong, mut pongs)) = (mpsc::channel(1), mpsc::channel(1));
    spawn(&tokio, async move { while pings.recv().await.is_some() && pong.send(()).await.is_ok() {} });
    let stopped = is_stopped.clone();
    let rally = spawn(&tokio, async move {
        while !stopped.load(Ordering::Relaxed) {
            ping.send(()).await.unwrap();
            pongs.recv().await.unwrap();
        }
    });
    tokio.spawn(async move {
        tokio::time::sleep(Duration::from_millis(5)).await;
        is_stopped.store(true, Ordering::Relaxed);
    });
    tokio.block_on(rally).unwrap();
}

#[test]
fn no_wake_from_any_thread_is_lost() {
    let (tokio, pool) = (workers(3), Arc::new(ThreadPool::new("pool", 4).unwrap()));
    let (requests, mut inbox) = mpsc::channel::<(u64, oneshot::Sender<u64>)>(2);
    let server = spawn(&tokio, async move {
        let mut served = 0;
        while let Some((number, reply)) = inbox.recv().await {
            reply.send(number).unwrap();
            served += 1;
        }
        served
    });
    for _ in 0..8 {
        let (requests, pool) = (requests.clone(), pool.clone());
        spawn(&tokio, async move {
            for number in 0..2000 {
                let (reply, response) = oneshot::channel();
                requests.send((pool.run(move || number).await, reply)).await.unwrap();
                assert_eq!(response.await, Ok(number));
            }
        });
    }
    drop(requests);
    assert_eq!(tokio.block_on(server).unwrap(), 8 * 2000);
}

#[test]
fn abort_drops_the_future_and_a_panic_reaches_the_handle() {
    let (tokio, pool) = (workers(2), ThreadPool::new("pool", 1).unwrap());
    let (held, dropped) = oneshot::channel::<()>();
    let (sender, mut never) = mpsc::channel::<()>(1);
    // The channel has the task's waker, and the task has the channel.
    spawn(&tokio, async move { (never.recv().await, held, sender) }).abort();
    assert!(tokio.block_on(dropped).is_err());
    let failing = spawn(&tokio, async move {
        pool.run(|| std::thread::sleep(Duration::from_millis(2))).await;
        panic!("on the thread of the call");
    });
    assert!(tokio.block_on(failing).unwrap_err().is_panic());
}
