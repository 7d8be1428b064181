//! Runs the decision against models of clients and of a disk.

use super::*;
use proptest::prelude::*;
use std::collections::BTreeSet;

const INTERVAL: Duration = Duration::from_millis(2);
const SECONDS: u64 = 20;

#[test]
fn small_rounds_overlap_half_a_write_apart_and_large_ones_at_once() {
    let (mut linger, micros) = (Linger::new(INTERVAL, Instant(0)), Duration::from_micros);
    linger.round_began(100, None, Instant(0));
    let deadline =
        |bytes, latency, now| linger.overlap_deadline(bytes, micros(latency), Instant(0) + micros(now));
    assert_eq!(deadline(100, 1100, 200), Some(Instant(550_000)));
    assert_eq!(deadline(100, 100, 60), Some(Instant(250_000)));
    assert_eq!((deadline(100, 1100, 550), deadline(32 << 10, 1100, 0)), (None, None));
}

/// Returns the fsyncs, the appends and the longest time from an append to its fsync's end. `respond` may add
/// an arrival after each response.
fn run(
    interval: Duration,
    fsync: Duration,
    mut arrivals: BTreeSet<(Instant, usize)>,
    respond: impl Fn(Instant, usize) -> Option<Instant>,
) -> (u64, u64, Duration) {
    let (mut now, mut fsyncs, mut appends, mut longest) = (Instant(0), 0, 0, Duration::ZERO);
    let mut linger = Linger::new(interval, now);
    while let Some(&(first, _)) = arrivals.first().filter(|_| now.0 < SECONDS * 1_000_000_000) {
        let began = now.max(first);
        let deadline = linger.deadline(100, began);
        now = deadline.unwrap_or(began);
        let later = arrivals.split_off(&(now, usize::MAX));
        let round = std::mem::replace(&mut arrivals, later);
        let last_arrival = round.last().unwrap().0.max(began);
        linger.round_was_delayed();
        linger.round_began(100 * round.len(), deadline.map(|_| Wait { began, last_arrival }), now);
        now = now + fsync;
        (fsyncs, appends, longest) =
            (fsyncs + 1, appends + round.len() as u64, longest.max(now.since(first)));
        arrivals.extend(round.into_iter().filter_map(|(_, client)| Some((respond(now, client)?, client))));
    }
    (fsyncs, appends, longest)
}

#[test]
fn steady_appends_share_fsyncs_and_wait_at_most_one_interval() {
    let fsync = Duration::from_micros(150);
    let steady = || (0..5000).map(|count| (Instant(count * 200_000), 0)).collect();
    let (fsyncs, appends, longest) = run(INTERVAL, fsync, steady(), |_, _| None);
    assert!(appends == 5000 && fsyncs < 550 && longest <= INTERVAL + fsync, "{fsyncs} {longest:?}");
    assert_eq!(run(Duration::ZERO, fsync, steady(), |_, _| None).0, 5000);
}

#[test]
fn rounds_wait_only_during_a_shortage_and_for_a_second_after_it() {
    let (mut linger, mut waits) = (Linger::new(INTERVAL, Instant(0)), [false; 5]);
    for now in (0..25_000).map(|count| Instant(count * 200_000)) {
        let second = (now.0 / 1_000_000_000) as usize;
        if second == 1 {
            linger.round_was_delayed();
        }
        linger.round_began(100, None, now);
        waits[second] |= linger.deadline(100, now).is_some();
    }
    assert_eq!([waits[0], waits[1], waits[4]], [false, true, false]);
}

#[test]
fn large_round_does_not_wait() {
    let mut linger = Linger::new(INTERVAL, Instant(0));
    (0..SAMPLE_ROUNDS).for_each(|_| linger.round_was_delayed());
    (0..SAMPLE_ROUNDS).for_each(|_| linger.round_began(100, None, Instant(0)));
    assert_eq!(linger.deadline(ROUND_BYTES_MIN - 1, Instant(1)), Some(Instant(0) + INTERVAL));
    assert_eq!(linger.deadline(ROUND_BYTES_MIN, Instant(1)), None);
}

#[test]
fn waiting_goes_on_while_a_silent_producer_keeps_its_rate() {
    // The producer has 5 MB a second, and sends nothing in the second half of a wait.
    let waits_in_a_second = |bytes_per_wait: usize| {
        let (mut linger, mut now, mut waits) = (Linger::new(INTERVAL, Instant(0)), Instant(0), 0);
        while now < Instant(1_000_000_000) {
            let began = now + Duration::from_micros(200);
            let deadline = linger.deadline(1000, began);
            now = deadline.unwrap_or(began);
            let wait = deadline.map(|_| Wait { began, last_arrival: began });
            linger.round_was_delayed();
            linger.round_began(if wait.is_some() { bytes_per_wait } else { 1000 }, wait, now);
            waits += usize::from(wait.is_some());
        }
        waits
    };
    assert!(waits_in_a_second(10_000) > 480);
    assert!(waits_in_a_second(5000) < 50);
}

/// Whether clients that send only after a response keep 98 % of their throughput.
fn keeps_throughput(clients: usize, fsync_micros: u64, think_micros: u64) -> bool {
    let appends = |interval| {
        let first = (0..clients).map(|client| (Instant(0), client)).collect();
        let think = |now, client| Some(now + Duration::from_micros(think_micros + 30 * client as u64));
        run(interval, Duration::from_micros(fsync_micros), first, think).1
    };
    appends(INTERVAL) * 100 >= appends(Duration::ZERO) * 98
}

#[test]
fn small_loss_of_rate_on_a_slow_disk_ends_the_waiting() {
    assert!(keeps_throughput(2, 800, 20));
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(16))]

    #[test]
    fn clients_that_wait_for_responses_keep_their_throughput(
        clients in 1..6usize,
        fsync_micros in 100..3000u64,
        think_micros in 20..300u64,
    ) {
        prop_assert!(keeps_throughput(clients, fsync_micros, think_micros));
    }
}
