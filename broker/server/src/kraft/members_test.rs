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
