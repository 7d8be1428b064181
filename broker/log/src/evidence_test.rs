//! Tests of every case of the table.

use super::Action::*;
use super::*;

const PLACES: [Place; 4] = [Place::Deleted, Place::Fsynced, Place::AfterKill, Place::AfterPowerLoss];

#[test]
fn every_case_has_its_action() {
    for defect in Defect::ALL {
        let expected = match defect {
            Defect::Missing | Defect::OtherContent => [Ignore, ReplaceSegment, ReplaceSuffix, Truncate],
            Defect::InvalidBatch => [Ignore, ReplaceBatches, ReplaceSuffix, Truncate],
            Defect::PartialWrite => [Ignore, ReplaceBatches, Truncate, Truncate],
            Defect::Gap | Defect::OtherEpoch => [Ignore, Compare, ReplaceSuffix, Truncate],
            Defect::InvalidIndex => [Ignore, RebuildIndexes, RebuildIndexes, RebuildIndexes],
            Defect::Overlap => [Ignore, SetAside, SetAside, SetAside],
        };
        assert_eq!(PLACES.map(|place| action(defect, place)), expected, "{defect:?}");
    }
}

#[test]
fn only_records_below_the_recovery_point_count_as_fsynced() {
    for (killed, above) in [(true, Place::AfterKill), (false, Place::AfterPowerLoss)] {
        let recovery = Recovery { killed, recovery_point: Offset(5), ..Recovery::default() };
        assert_eq!([4, 5].map(|at| Place::of(Offset(at), &recovery)), [Place::Fsynced, above]);
    }
}
