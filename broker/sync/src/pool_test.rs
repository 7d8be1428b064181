//! The order of grants and evictions, and the ledger's sums.

use super::*;
use proptest::prelude::*;
use std::pin::Pin;
use std::task::Context;

type Taking = Pin<Box<dyn Future<Output = Lease>>>;

fn ms(ms: u64) -> Duration {
    Duration::from_millis(ms)
}

fn take(pool: &Pool, bytes: usize, now: u64, delay: u64) -> Taking {
    // Odd delays are of the class that leaves headroom.
    let (pool, ticket) = (pool.clone(), Ticket { now: ms(now), delay: ms(delay), class: (delay % 2) as u8 });
    Box::pin(async move { pool.take(bytes, ticket).await })
}

fn poll(taking: &mut Taking) -> Option<Lease> {
    match taking.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(lease) => Some(lease),
        Poll::Pending => None,
    }
}

/// Fills a pool of 100 with leases of 25 that stalled at 0, 1, 2 and 3 ms.
fn stalled(pool: &Pool) -> (Vec<Lease>, Vec<Holder>) {
    let one = |since| {
        let (mut lease, holder) = (pool.try_take(25).unwrap(), Holder::default());
        lease.stall(&holder, ms(since));
        (lease, holder)
    };
    (0..4).map(one).unzip()
}

fn evicted(holders: &[Holder]) -> Vec<bool> {
    holders.iter().map(|holder| holder.lock().by.is_some()).collect()
}

#[test]
fn a_waiter_evicts_only_the_longest_stalled_lease_that_is_not_protected() {
    let pool = Pool::new("pool", 100);
    let (mut leases, holders) = stalled(&pool);
    assert_eq!(evicted(&holders), [false; 4], "no pressure");
    let mut waiter = take(&pool, 20, 10, 0);
    assert!(poll(&mut waiter).is_none());
    assert_eq!(evicted(&holders), [false, true, false, false]);
    leases.remove(1);
    assert_eq!(poll(&mut waiter).unwrap().bytes(), 20);
}

#[test]
fn a_pool_that_evicts_the_largest_lease_spares_older_small_ones() {
    let pool = Pool::evicting_largest("test", 100);
    let holders = [Holder::default(), Holder::default()];
    let _small = pool.charge_stalled(10, &holders[0], ms(0));
    let _large = pool.charge_stalled(95, &holders[1], ms(60_000));
    assert_eq!(evicted(&holders), [false, true]);
}

#[test]
fn a_resumed_lease_is_not_evicted() {
    let pool = Pool::new("pool", 100);
    let (mut leases, holders) = stalled(&pool);
    leases[1].resume();
    let _charged = pool.charge(20);
    assert_eq!(evicted(&holders), [false, false, true, false]);
}

#[test]
fn protection_ends_after_its_time_or_when_it_blocks_the_queue() {
    for (bytes, now, expected) in [(20, 5000, [true, false, false, false]), (80, 10, [true; 4])] {
        let pool = Pool::new("pool", 100);
        let (_leases, holders) = stalled(&pool);
        assert!(poll(&mut take(&pool, bytes, now, 0)).is_none());
        assert_eq!(evicted(&holders), expected);
    }
}

#[test]
fn a_delayed_ticket_is_overtaken_only_within_its_delay() {
    let pool = Pool::new("pool", 100);
    let all = pool.try_take(1000).unwrap();
    let mut purgatory = [take(&pool, 100, 0, 500), take(&pool, 100, 400, 0), take(&pool, 100, 600, 0)];
    assert!(purgatory.iter_mut().all(|waiter| poll(waiter).is_none()));
    drop(all);
    for next in [1, 0, 2] {
        assert!(pool.try_take(1).is_none());
        assert!(poll(&mut purgatory[next]).is_some(), "{next}");
    }
}

#[test]
fn class_0_takes_the_headroom_that_other_waiters_leave() {
    let pool = Pool::new("pool", 160);
    let (_active, released) = (pool.try_take(145), pool.try_take(15));
    let mut other = take(&pool, 10, 0, 1);
    assert!(poll(&mut other).is_none());
    drop(released);
    assert!(poll(&mut other).is_none());
    assert!(poll(&mut take(&pool, 10, 0, 0)).is_some());
    assert_eq!(pool.usage().waits, 1);
}

proptest! {
    #[test]
    fn grants_stay_within_the_capacity_and_every_waiter_is_served(
        steps in prop::collection::vec((0..7u8, 0..64usize, 1..130usize), 0..200),
    ) {
        let pool = Pool::new("pool", 100);
        let (mut purgatory, mut leases): (Vec<Taking>, Vec<(Lease, Holder)>) = (Vec::new(), Vec::new());
        let collect = |purgatory: &mut Vec<Taking>, leases: &mut Vec<(Lease, Holder)>| {
            purgatory.retain_mut(|waiter| poll(waiter).map(|new| leases.push((new, Holder::default()))).is_none());
        };
        for (now, (step, at, bytes)) in (0..).zip(steps) {
            let index = at % leases.len().max(1);
            match (step, leases.get_mut(index)) {
                (0, Some((lease, holder))) => lease.stall(holder, ms(now)),
                (1, Some((lease, _))) => lease.resume(),
                (2, Some((lease, _))) => {
                    if !lease.try_grow(bytes) {
                        lease.resize(lease.bytes() / 2);
                    }
                }
                (3, Some(_)) => drop(leases.remove(index)),
                (4, _) if !purgatory.is_empty() => drop(purgatory.remove(at % purgatory.len())),
                _ => purgatory.push(take(&pool, bytes, now, at as u64)),
            }
            collect(&mut purgatory, &mut leases);
            collect(&mut purgatory, &mut leases);
            let used: usize = leases.iter().map(|(lease, _)| lease.bytes()).sum();
            prop_assert!(used <= 100);
            prop_assert_eq!((pool.usage().used, pool.usage().waiting), (used, purgatory.len()));
        }
        // Even if every holder stalls, evictions alone drain the queue.
        while !purgatory.is_empty() {
            let before = leases.len();
            leases.iter_mut().for_each(|(lease, holder)| lease.stall(holder, ms(200)));
            leases.retain(|(_, holder)| holder.lock().by.is_none());
            prop_assert!(leases.len() < before, "a waiter is blocked");
            collect(&mut purgatory, &mut leases);
        }
        drop(leases);
        let ledger = pool.lock();
        prop_assert_eq!([ledger.used, ledger.protected_bytes, ledger.evicted_bytes, ledger.stalled.len()], [0; 4]);
    }
}
