//! Where the processes of a streams group run, according to `streams.rack.aware.assignment.tags`.

use std::collections::BTreeMap;

/// A location is one combination of values of the rack-aware tags. Processes, locations and values are
/// identified by numbers.
#[derive(Default)]
pub(super) struct Locations {
    pub(super) of_process: Vec<usize>,
    /// For each location, the value of each tag.
    values: Vec<Vec<Option<usize>>>,
    /// For each tag, the number of its values.
    value_counts: Vec<usize>,
}

impl Locations {
    /// Takes each process's values, in the order of the tags.
    pub(super) fn new(processes: &[&[Option<&str>]]) -> Locations {
        let mut known_values = vec![BTreeMap::new(); processes.first().map_or(0, |it| it.len())];
        let (mut known, mut locations) = (BTreeMap::new(), Locations::default());
        for process in processes {
            let location = number(&mut known, process);
            locations.of_process.push(location);
            if location == locations.values.len() {
                let values = process.iter().zip(&mut known_values);
                locations
                    .values
                    .push(values.map(|(value, known)| value.map(|it| number(known, it))).collect());
            }
        }
        Locations { value_counts: known_values.iter().map(BTreeMap::len).collect(), ..locations }
    }

    pub(super) fn count(&self) -> usize {
        self.values.len()
    }

    /// The number of tags for which `process` has a value that none of the `others` has.
    pub(super) fn new_values(&self, process: usize, others: &[usize]) -> usize {
        (0..self.value_counts.len()).filter(|tag| self.is_new(*tag, process, others)).count()
    }

    /// An upper bound on [`Locations::new_values`] for any process.
    pub(super) fn new_values_max(&self, others: &[usize]) -> usize {
        let used = |tag| (0..others.len()).filter(|at| self.is_new(tag, others[*at], &others[..*at])).count();
        self.value_counts.iter().enumerate().filter(|(tag, count)| used(*tag) < **count).count()
    }

    fn is_new(&self, tag: usize, process: usize, others: &[usize]) -> bool {
        let value = |process: usize| self.values[self.of_process[process]][tag];
        value(process).is_some() && others.iter().all(|other| value(*other) != value(process))
    }
}

/// Numbers the keys in the order in which they first occur.
fn number<K: Ord>(known: &mut BTreeMap<K, usize>, key: K) -> usize {
    let next = known.len();
    *known.entry(key).or_insert(next)
}
