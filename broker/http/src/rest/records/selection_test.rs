//! Tests the defaults of a selection, and the limit on reads.

use super::*;

fn selection(pairs: &[(&str, &str)], follows: bool) -> Result<Selection, ApiError> {
    let mut parameters =
        Parameters::new(pairs.iter().map(|&(name, value)| (name.into(), value.into())).collect());
    let selection = Selection::new("t".into(), &mut parameters, follows)?;
    parameters.finish().map(|()| selection)
}

#[test]
fn range_starts_at_the_beginning_and_following_at_the_end() {
    let range = selection(&[], false).unwrap();
    assert_eq!((range.from, range.isolation), (Origin::Offset(0), IsolationLevel::ReadCommitted));
    assert_eq!(selection(&[], true).unwrap().from, Origin::BeforeEnd(0));
    assert_eq!(selection(&[("offset", "-5")], true).unwrap().from, Origin::BeforeEnd(5));
    assert_eq!(selection(&[("end_offset", "5")], false).unwrap().end_offset, Some(5));
    assert!(selection(&[("end_offset", "5")], true).is_err());
    assert!(selection(&[("offset", "5"), ("since", "5")], false).is_err());
}

#[test]
fn principal_at_its_limit_blocks_no_other_and_recovers() {
    let (limit, alice) = (ReadLimit::new(), KafkaPrincipal::user("alice"));
    let permits: Vec<_> = std::iter::from_fn(|| limit.acquire(&alice).ok()).collect();
    assert_eq!(permits.len(), READS_PER_PRINCIPAL_MAX);
    assert!(limit.acquire(&KafkaPrincipal::user("bob")).is_ok());
    drop(permits);
    assert!(limit.counts.with(|counts| counts.is_empty()));
}
