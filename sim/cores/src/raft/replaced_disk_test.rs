//! Tests a voter whose disk is replaced while its vote still counts in an election.

use super::cluster::{Cluster, Message};
use model::time::Duration;
use raft::{Failure, Request};
use raft::{Quorum, RoleName};

/// Whether the message is a Vote request.
fn is_vote(message: &Message) -> bool {
    matches!(message, Message::Request { request: Request::Vote(_), .. })
}

/// Runs the cluster for `span` or until `done`, and drops the messages that match `lost`.
fn run(
    cluster: &mut Cluster,
    span: Duration,
    lost: impl Fn(&Message) -> bool,
    done: impl Fn(&Cluster) -> bool,
) {
    let until = cluster.now + span;
    while cluster.now < until {
        while let Some(message) = cluster.network.pop_front() {
            match lost(&message) {
                true => cluster.lost(message, Failure::TimedOut).unwrap(),
                false => cluster.arrive(message).unwrap(),
            }
            if done(cluster) {
                return;
            }
        }
        (0..cluster.replicas.len()).for_each(|at| cluster.sync(at).unwrap());
        if cluster.network.is_empty() {
            let next = cluster.next_deadline().unwrap_or(until);
            cluster.wait_until(next.max(cluster.now + Duration::from_millis(1)).min(until)).unwrap();
        }
    }
}

fn role(cluster: &Cluster, at: usize) -> Option<RoleName> {
    cluster.replicas[at].quorum.as_ref().map(Quorum::role)
}

/// Removes the first request, or response, from `from` to `to` from the network.
fn take(cluster: &mut Cluster, from: usize, to: usize, is_response: bool) -> Message {
    let route = |message: &Message| match message {
        Message::Request { from, to, .. } => (*from, *to, false),
        Message::Response { from, to, .. } => (*from, *to, true),
    };
    let at = cluster.network.iter().position(|message| route(message) == (from, to, is_response));
    cluster.network.remove(at.expect("the message is in flight")).expect("just found")
}

/// The links in both directions between `at` and each of `others`.
fn links(at: usize, others: &[usize]) -> impl Iterator<Item = (usize, usize)> {
    others.iter().filter(move |other| **other != at).flat_map(move |other| [(at, *other), (*other, at)])
}

/// One of five voters votes for a candidate and loses its disk. The candidate is paused for `span`. Meanwhile
/// the previous epoch's leader tries to commit a record with the wiped voter's acknowledgement. Then the
/// candidate gets one more vote.
fn wiped_while_its_vote_counts(seed: u64, span: Duration) {
    let mut cluster = Cluster::new(5, true);
    cluster.rng_state = seed;
    run(&mut cluster, Duration::from_secs(5), |_| false, |_| false);
    let leader = cluster.leader().expect("a leader");
    let connected = (leader + 1) % 5;

    // Partition three voters from the leader until one of them becomes a candidate and sends its Vote
    // requests.
    let partitioned: Vec<usize> = (0..5).filter(|at| *at != leader && *at != connected).collect();
    cluster.partitioned.extend(links(leader, &partitioned));
    let candidate = |cluster: &Cluster| {
        partitioned.iter().copied().find(|at| role(cluster, *at) == Some(RoleName::Candidate))
    };
    run(&mut cluster, Duration::from_secs(10), |_| false, |cluster| candidate(cluster).is_some());
    let x = candidate(&cluster).expect("a voter became a candidate");
    let others: Vec<usize> = partitioned.iter().copied().filter(|at| *at != x).collect();
    let (wiped, y) = (others[0], others[1]);
    let is_from_x = |message: &Message| matches!(message, Message::Request { from, .. } if *from == x);
    let (vote_requests, rest): (Vec<_>, Vec<_>) = cluster.network.drain(..).partition(is_from_x);
    cluster.network.extend(vote_requests);
    let request = take(&mut cluster, x, wiped, false);
    let late = take(&mut cluster, x, y, false);
    rest.into_iter().for_each(|message| cluster.lost(message, Failure::TimedOut).unwrap());
    cluster.arrive(request).unwrap();
    let vote = take(&mut cluster, wiped, x, true);
    cluster.arrive(vote).unwrap();
    assert_eq!(
        role(&cluster, x),
        Some(RoleName::Candidate),
        "seed {seed}: the candidate has two of five votes"
    );

    cluster.pause(x);
    cluster.crash(wiped, 100).unwrap();
    cluster.wipe(wiped).unwrap();
    cluster.restart(wiped).unwrap();
    cluster.partitioned = links(x, &[0, 1, 2, 3, 4, 5]).collect();
    run(&mut cluster, span, is_vote, |_| false);
    assert!(cluster.leads(leader), "seed {seed}: the leader still reaches a majority");
    cluster.partitioned.extend(links(y, &[leader]));
    cluster.propose(leader, 1).unwrap();
    run(&mut cluster, Duration::from_millis(600), is_vote, |_| false);
    cluster.partitioned.clear();
    cluster.arrive(late).unwrap();
    let vote = take(&mut cluster, y, x, true);
    cluster.arrive(vote).unwrap();
    cluster.resume(x).unwrap();
    cluster.heal().unwrap();
}

#[test]
fn wiped_voter_causes_no_loss_while_its_old_vote_counts() {
    for seed in 0..20 {
        wiped_while_its_vote_counts(seed, Duration::from_millis(300));
    }
}

#[test]
fn vote_does_not_count_after_the_election_timeout_of_a_paused_candidate() {
    for seed in 0..20 {
        wiped_while_its_vote_counts(seed, Duration::from_secs(10));
    }
}
