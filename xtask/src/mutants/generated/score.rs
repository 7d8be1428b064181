//! Formats the score of a sample, and the result of each mutant.

use super::runs::Class;
use super::sample::{Mutant, Sample};
use std::collections::BTreeMap;

/// The classes of the mutants that compile, by their numbers.
pub(super) type Classes = BTreeMap<usize, Class>;

/// A Markdown table with the totals of each area, of new and old lines, and of the whole sample.
pub(super) fn table(sample: &Sample, classes: &Classes) -> String {
    let row = |name: &str, is_included: &dyn Fn(&Mutant) -> bool| {
        let included = classes.iter().filter(|(number, _)| is_included(&sample.mutants[**number]));
        row(name, included.map(|(_, class)| class))
    };
    let mut areas = Vec::from_iter(sample.mutants.iter().map(|mutant| &mutant.area));
    areas.dedup();
    let mut table = "| code | unreached | same value | same hash | survived | detected | change a value | \
                     detected, of those that change a run |\n|---|---:|---:|---:|---:|---:|---:|---:|\n"
        .to_owned();
    table.extend(areas.into_iter().map(|area| row(&format!("`{area}`"), &|mutant| mutant.area == *area)));
    table + &row("new lines", &|it| it.is_new) + &row("old lines", &|it| !it.is_new) + &row("all", &|_| true)
}

fn row<'a>(name: &str, classes: impl Iterator<Item = &'a Class>) -> String {
    let mut counts = [0; 5];
    for class in classes {
        counts[match class {
            Class::Unreached => 0,
            Class::SameValue => 1,
            Class::SameHash => 2,
            Class::Survived(_) => 3,
            Class::Detected(..) => 4,
        }] += 1;
    }
    let [unreached, same_value, same_hash, survived, detected] = counts;
    let percent = |part: usize, rest: usize| {
        (100 * part).checked_div(part + rest).map_or("–".to_owned(), |percent| format!("{percent} %"))
    };
    let differing = percent(same_hash + survived + detected, unreached + same_value);
    let (counts, found) = (counts.map(|count| count.to_string()).join(" | "), percent(detected, survived));
    format!("| {name} | {counts} | {differing} | {found} |\n")
}

/// A line with a mutant's number, place, change and result.
pub(super) fn line(sample: &Sample, number: usize, class: &Class) -> String {
    let result = match class {
        Class::Unreached => "unreached".to_owned(),
        Class::SameValue => "same value".to_owned(),
        Class::SameHash => "same hash".to_owned(),
        Class::Survived(run) => format!("SURVIVED {}", run.display()),
        Class::Detected(run, checkers) => {
            let checkers = Vec::from_iter(checkers.iter().map(String::as_str));
            format!("detected by {} in {}", checkers.join(", "), run.display())
        }
    };
    let Mutant { file, site, .. } = &sample.mutants[number];
    format!("{number} {file}:{} {}: {result}", site.line, site.describe(&sample.sources[file]))
}
