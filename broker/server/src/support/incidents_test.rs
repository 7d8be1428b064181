//! The rate limit of log messages.

use super::*;

#[test]
fn every_incident_is_counted_and_one_per_interval_is_logged() {
    let incident = Incident::default();
    let logged = [0, 1, 9, 10, 11].map(|s| incident.count(Instant(0) + Duration::from_secs(s)));
    assert_eq!(logged, [Some(1), None, None, Some(4), None]);
    assert_eq!(incident.total(), 5);
}
