//! The main loop: generates cases, confirms and shrinks unlisted differences, and prints the report.

use crate::case::{self, Step};
use crate::compare::{Difference, compare};
use crate::pair::{self, Pair};
use crate::session::Pace;
use crate::shrink::shrink;
use crate::{Options, areas};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::Instant;

/// Longer values are abbreviated in the report. `--replay` prints them in full.
const PRINTED_CHARS_MAX: usize = 1200;

/// A difference counts if it occurs again in this many runs with long pauses.
const CONFIRMATIONS: usize = 2;

#[derive(Default)]
struct Findings {
    cases: u64,
    requests: usize,
    /// The number of cases with each listed difference.
    listed: BTreeMap<&'static str, usize>,
    /// Each kind of unlisted difference that was confirmed.
    unlisted: BTreeMap<String, Unlisted>,
    /// The seeds on which a difference did not occur again, by kind.
    unconfirmed: BTreeMap<String, Vec<u64>>,
    /// The shrunk cases that were printed.
    printed: BTreeSet<String>,
}

#[derive(Default)]
struct Unlisted {
    cases: usize,
    /// The configs that the differences were about.
    configs: BTreeSet<String>,
}

/// Runs the stored regression cases, unless an area is selected, and then generated cases. Returns whether
/// there was no unlisted difference.
pub fn run(pair: &mut Pair, options: &Options) -> Result<bool, String> {
    let first_seed = options.seed.unwrap_or_else(|| pair::now() as u64);
    let generators = areas::generators(&pair.catalog, &options.area);
    println!("first seed: {first_seed}");
    let began = Instant::now();
    let mut findings = Findings::default();
    let more = |done: u64| match options.cases {
        Some(cases) => done < cases,
        None => began.elapsed().as_secs_f64() < options.minutes * 60.0,
    };
    let mut regressions_pass = true;
    for file in if options.area.is_empty() { case::regressions(options.secured)? } else { Vec::new() } {
        let steps = case::read(&file)?;
        let exchanges = pair.run(&steps, Pace::SLOW)?;
        let comparison = compare(&steps, &exchanges);
        if !comparison.unlisted.is_empty() || comparison.compared < steps.len() {
            println!("\nREGRESSION {}", file.display());
            replay(pair, &file)?;
            regressions_pass = false;
        }
    }
    let mut result = Ok(());
    while result.is_ok() && more(findings.cases) {
        let seed = first_seed.wrapping_add(findings.cases);
        let (area, strategy) = &generators[(seed % generators.len() as u64) as usize];
        result = findings.run_case(pair, options, area, seed, &areas::generate(strategy, seed));
    }
    findings.print(began);
    if !regressions_pass {
        println!("A stored regression case failed; see the start of the output.");
    }
    result.map(|()| regressions_pass && findings.unlisted.is_empty())
}

impl Findings {
    fn run_case(
        &mut self,
        pair: &mut Pair,
        options: &Options,
        area: &str,
        seed: u64,
        steps: &[Step],
    ) -> Result<(), String> {
        self.cases += 1;
        let exchanges = pair.run(steps, Pace::FAST)?;
        let comparison = compare(steps, &exchanges);
        self.requests += comparison.compared;
        for id in comparison.listed {
            *self.listed.entry(id).or_default() += 1;
        }
        let mut kinds = BTreeMap::<String, Vec<&Difference>>::new();
        for difference in &comparison.unlisted {
            kinds.entry(difference.kind()).or_default().push(difference);
        }
        for (kind, differences) in kinds {
            let examples = self.unlisted.get(&kind).map_or(0, |unlisted| unlisted.cases);
            if examples < options.examples.max(1) {
                let steps = differences[0].steps;
                if !confirm(pair, steps, &kind)? {
                    self.unconfirmed.entry(kind).or_default().push(seed);
                    continue;
                }
                self.report(pair, steps, &kind, area, seed)?;
            }
            let unlisted = self.unlisted.entry(kind).or_default();
            unlisted.cases += 1;
            unlisted
                .configs
                .extend(differences.iter().filter_map(|difference| difference.config().map(String::from)));
        }
        Ok(())
    }

    /// Shrinks a case, stores it, and prints it with both responses.
    fn report(
        &mut self,
        pair: &mut Pair,
        steps: &[Step],
        kind: &str,
        area: &str,
        seed: u64,
    ) -> Result<(), String> {
        let shrunk = shrink(steps.to_vec(), |candidate| differs(pair, candidate, kind, Pace::FAST))?;
        let steps = if differs(pair, &shrunk, kind, Pace::SLOW)? { &shrunk } else { steps };
        let text: String = steps.iter().map(|step| step.to_line() + "\n").collect();
        if !self.printed.insert(text.clone()) {
            return Ok(());
        }
        let directory = tidemark_tests::root().join("target").join("differential");
        let file = directory.join(format!("{area}-{seed}-{}.jsonl", self.printed.len()));
        let written = std::fs::create_dir_all(&directory).and_then(|()| std::fs::write(&file, &text));
        written.map_err(|why| format!("{}: {why}", file.display()))?;
        println!("\nUNLISTED {kind}");
        let exchanges = pair.run(steps, Pace::SLOW)?;
        for (index, step) in steps.iter().enumerate() {
            let label = if index + 1 == steps.len() { "request: " } else { "setup:   " };
            println!("  {label} {} {}", step.title(exchanges[index].version), abbreviated(&step.body));
        }
        let last = exchanges.last().expect("a case has a request");
        println!("  Kafka:    {}\n  Tidemark: {}", abbreviated(&last.kafka), abbreviated(&last.tidemark));
        compare(steps, &exchanges).unlisted.iter().filter(|d| d.kind() == kind).take(3).for_each(print_field);
        let secured = if pair.catalog.secured { " --secured" } else { "" };
        println!("  replay:   cargo xtask differential{secured} --replay {}", file.display());
        println!("  unshrunk: cargo xtask differential{secured} --area {area} --seed {seed} --cases 1");
        Ok(())
    }

    fn print(&self, began: Instant) {
        println!(
            "\n{} cases, {} requests compared, {} s",
            self.cases,
            self.requests,
            began.elapsed().as_secs()
        );
        for (id, cases) in &self.listed {
            println!("listed    {cases:>5}  {id}");
        }
        for (kind, seeds) in &self.unconfirmed {
            println!("not reproduced with longer pauses: {kind} (seeds {seeds:?})");
        }
        for (kind, Unlisted { cases, configs }) in &self.unlisted {
            let configs = if configs.is_empty() { String::new() } else { format!(" {configs:?}") };
            println!("UNLISTED  {cases:>5}  {kind}{}", abbreviated(&configs));
        }
        println!("{} kinds of unlisted differences", self.unlisted.len());
    }
}

/// Whether the responses to the last request have an unlisted difference of this kind.
fn differs(pair: &mut Pair, steps: &[Step], kind: &str, pace: Pace) -> Result<bool, String> {
    let exchanges = pair.run(steps, pace)?;
    let unlisted = compare(steps, &exchanges).unlisted;
    Ok(unlisted.iter().any(|difference| difference.steps.len() == steps.len() && difference.kind() == kind))
}

fn confirm(pair: &mut Pair, steps: &[Step], kind: &str) -> Result<bool, String> {
    for _ in 0..CONFIRMATIONS {
        if !differs(pair, steps, kind, Pace::SLOW)? {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Runs the case in a file and prints every response. Returns whether there was no unlisted difference.
pub fn replay(pair: &mut Pair, file: &Path) -> Result<bool, String> {
    let steps = case::read(file)?;
    if let Some(step) = steps.iter().find(|step| !pair.catalog.versions.contains_key(step.api.as_str())) {
        return Err(format!("{}: the test does not know the API {}", file.display(), step.api));
    }
    let exchanges = pair.run(&steps, Pace::SLOW)?;
    for (step, exchange) in steps.iter().zip(&exchanges) {
        println!("{} {}", step.title(exchange.version), step.body);
        if exchange.kafka == exchange.tidemark {
            println!("  both:     {}", exchange.kafka);
        } else {
            println!("  Kafka:    {}\n  Tidemark: {}", exchange.kafka, exchange.tidemark);
        }
    }
    let comparison = compare(&steps, &exchanges);
    for id in &comparison.listed {
        println!("listed {id}");
    }
    for difference in &comparison.unlisted {
        println!("UNLISTED {}", difference.kind());
        print_field(difference);
    }
    Ok(comparison.unlisted.is_empty())
}

fn print_field(difference: &Difference) {
    let path = difference.path.join(".").replace(".[", "[");
    println!(
        "  field:    {path}: Kafka {}, Tidemark {}",
        abbreviated(difference.kafka),
        abbreviated(difference.tidemark)
    );
}

fn abbreviated(value: &impl ToString) -> String {
    let text = value.to_string();
    match text.char_indices().nth(PRINTED_CHARS_MAX) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text,
    }
}
