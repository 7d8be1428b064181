//! The addresses of the controllers after a change of the voter set.

use super::*;

const EPOCH: LeaderEpoch = LeaderEpoch(5);

fn address(id: i32) -> Endpoint {
    Endpoint { host: format!("c{id}"), port: 9093 }
}

fn record(ids: &[i32]) -> VotersRecord {
    let voter = |id: &i32| new_voter(ReplicaKey { id: BrokerId(*id), directory: None }, "C", &address(*id));
    VotersRecord { version: 0, voters: ids.iter().map(voter).collect() }
}

fn three_voters() -> Controllers {
    Controllers {
        listener: NodeEndpoint { name: "C".into(), host: String::new(), port: 0, security_protocol: 0 },
        configured: BTreeMap::new(),
        bootstrap: BTreeMap::new(),
        stored: Some(record(&[1, 2, 3])),
        leader: None,
        found: BTreeMap::new(),
    }
}

#[test]
fn removed_voter_keeps_its_address_only_while_it_leads() {
    let removed = |leader| three_voters().with_stored(Some(record(&[1, 2])), Some(BrokerId(leader)), EPOCH);
    assert_eq!(removed(1).endpoint(BrokerId(3)), None);
    assert_eq!(removed(3).endpoint(BrokerId(3)).unwrap().host, "c3");
    let replaced = removed(3).without_former_leader(BrokerId(1), LeaderEpoch(6)).unwrap();
    assert_eq!(replaced.endpoint(BrokerId(3)), None);
}

#[test]
fn removed_leader_does_not_replace_the_address_of_its_successor() {
    let successor = LeaderAddress { epoch: LeaderEpoch(6), id: BrokerId(4), endpoint: address(4) };
    let known = three_voters().with_leader(successor, EPOCH).unwrap();
    let changed = known.with_stored(Some(record(&[1, 2])), Some(BrokerId(3)), EPOCH);
    assert_eq!(changed.endpoint(BrokerId(4)).unwrap().host, "c4");
}

#[test]
fn found_address_applies_only_while_the_given_one_is_unchanged() {
    let id = BrokerId(2);
    let found = |given, at| FoundVoter { id, given: address(given), at: address(at) };
    let host = |controllers: &Controllers| controllers.endpoint(id).unwrap().host;
    let moved = three_voters().with_found(found(2, 7)).unwrap();
    assert_eq!((host(&moved), moved.voter_list()), ("c7".into(), "1@c1:9093,2@c2:9093,3@c3:9093".into()));
    assert!(moved.with_found(found(2, 7)).is_none() && moved.with_found(found(6, 8)).is_none());
    assert_eq!(host(&moved.with_found(found(2, 2)).unwrap()), "c2");

    let leader = LeaderAddress { epoch: EPOCH, id, endpoint: address(8) };
    assert_eq!(host(&moved.with_leader(leader, EPOCH).unwrap()), "c8");
    assert_eq!(host(&moved.with_stored(Some(record(&[1, 2])), None, EPOCH)), "c7");
    let removed = moved.with_stored(Some(record(&[1, 3])), None, EPOCH);
    assert_eq!(host(&removed.with_stored(Some(record(&[1, 2, 3])), None, EPOCH)), "c2");
}

#[test]
fn search_covers_the_announced_the_stored_and_the_configured_addresses() {
    let leader = LeaderAddress { epoch: EPOCH, id: BrokerId(2), endpoint: address(8) };
    let mut known = three_voters().with_leader(leader, EPOCH).unwrap();
    known.configured.insert(BrokerId(2), known.listener_at(&address(6)));
    known.bootstrap =
        [(-2, 2), (-3, 7)].map(|(id, at)| (BrokerId(id), known.listener_at(&address(at)))).into();
    assert_eq!(known.possible_addresses(BrokerId(2)), Some((address(8), [8, 2, 6, 7].map(address).into())));
}
