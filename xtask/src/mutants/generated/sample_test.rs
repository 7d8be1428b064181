//! Tests the halves of a sample, and that every area has code.

use super::*;
use crate::cargo;

fn population(new: usize, old: usize) -> Vec<Mutant> {
    let site = |line| Site { line, range: 0..0, change: sites::Change::Skip };
    let mutant = |line| Mutant { area: "a".into(), file: "f".into(), site: site(line), is_new: line < new };
    (0..new + old).map(mutant).collect()
}

fn new_count(sample: &[Mutant]) -> usize {
    sample.iter().filter(|mutant| mutant.is_new).count()
}

#[test]
fn half_is_new_while_there_are_enough_new_sites() {
    for (new, expected) in [(60, 20), (5, 5), (0, 0)] {
        let sample = choose(&population(new, 500), 40, 1);
        assert_eq!((sample.len(), new_count(&sample)), (40, expected));
        assert!(sample.is_sorted_by_key(|mutant| mutant.site.line));
    }
}

#[test]
fn seed_decides_the_sample() {
    let all = population(100, 100);
    assert_eq!(choose(&all, 10, 1), choose(&all, 10, 1));
    assert_ne!(choose(&all, 10, 1), choose(&all, 10, 2));
}

#[test]
fn every_area_exists() {
    for area in AREAS {
        assert!(cargo::root().join(area).is_dir(), "{area}");
    }
}
