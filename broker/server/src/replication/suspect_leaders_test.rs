//! Tests of how long a leader is suspect.

use super::*;

#[test]
fn unreachable_leader_is_suspect_briefly_and_listed_longer_until_contact_resumes() {
    let (suspect_leaders, at) =
        (SuspectLeaders::default(), |ms| Instant::default() + Duration::from_millis(ms));
    let (one, two) = (suspect_leaders.register(BrokerId(1)), suspect_leaders.register(BrokerId(2)));
    assert_eq!((suspect_leaders.suspected(at(0)), suspect_leaders.still_listed(at(0))), (vec![], vec![]));
    one.publish(Some(at(100)));
    two.publish(Some(at(300)));
    assert_eq!(suspect_leaders.suspected(at(350)), [BrokerId(1), BrokerId(2)]);
    assert_eq!(suspect_leaders.suspected(at(450)), [BrokerId(2)]);
    assert_eq!(suspect_leaders.still_listed(at(2050)), [BrokerId(1), BrokerId(2)]);
    assert_eq!(suspect_leaders.lost_for(at(1100), Duration::from_secs(1)), [BrokerId(1)]);
    two.publish(None);
    assert_eq!(
        (suspect_leaders.suspected(at(450)), suspect_leaders.still_listed(at(2050))),
        (vec![], vec![BrokerId(1)])
    );
    assert_eq!(suspect_leaders.still_listed(at(2100)), []);
}
