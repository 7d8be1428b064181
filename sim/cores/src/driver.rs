//! Draws cases from a seed, runs them on a [`Machine`], and shrinks the first one that fails.
//!
//! A case is a setup and a list of operations. Each case has its own weights for the kinds of operation, and
//! omits some kinds, so that the others reach deeper states. Each seed makes a quarter of the
//! [`Limits`] small.

use crate::CoreRun;
use crate::check::{Checked, Violation};
use model::limits::Limits;
use proptest::prelude::*;
use proptest::strategy::ValueTree;
use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};
use std::fmt::Debug;
use std::panic::{AssertUnwindSafe, catch_unwind};

/// Maximum attempts to simplify the fields of one operation.
const SIMPLIFICATIONS_MAX: usize = 32;

/// The kinds of operation, with their weights.
pub(crate) type Kinds<T> = Vec<(u32, BoxedStrategy<T>)>;

/// Builds [`Kinds`], with the syntax of `prop_oneof!`.
macro_rules! kinds {
    ($($weight:expr => $strategy:expr),+ $(,)?) => {
        vec![$(($weight, $strategy.boxed())),+]
    };
}

/// The strategy of a struct or a variant, written as a literal with a strategy for each field.
macro_rules! fields {
    ($($path:ident)::+ { $($field:ident $(: $strategy:expr)?),+ $(,)? }) => {
        ($(fields!(@strategy $field $($strategy)?),)+).prop_map(|($($field,)+)| $($path)::+ { $($field),+ })
    };
    (@strategy $field:ident) => { $field };
    (@strategy $field:ident $strategy:expr) => { $strategy };
}

/// A core with its environment and its reference model.
pub(crate) trait Machine: Sized {
    /// The settings of a case.
    type Setup: Clone + Debug + 'static;
    /// An operation must be valid in every state, so that shrinking can remove those before it.
    type Operation: Clone + Debug + 'static;

    /// Maximum operations in a case.
    const LENGTH_MAX: usize = 400;

    fn setup() -> BoxedStrategy<Self::Setup>;

    fn operations() -> Kinds<Self::Operation>;

    fn create(setup: Self::Setup) -> Checked<Self>;

    /// Applies an operation, and checks its results.
    fn apply(&mut self, operation: Self::Operation) -> Checked;

    /// Runs the checks whose cost grows with the state, such as a replay of the log.
    fn audit(&mut self) -> Checked {
        Ok(())
    }

    /// Ends all faults, and checks that the core makes progress.
    fn finish(&mut self) -> Checked {
        Ok(())
    }

    /// A text that changes only if an operation takes effect. A rejected request or the time alone must not
    /// change it.
    fn effects(&self) -> String;
}

/// The parameters of a run.
pub(crate) struct Plan<'a> {
    pub(crate) seed: u64,
    /// The run starts no case after this many operations.
    pub(crate) operations: u64,
    /// The number of operations between two audits.
    pub(crate) audit_interval: usize,
    /// If set, receives for each kind of operation whether one has taken effect.
    pub(crate) took_effect: Option<&'a mut Vec<bool>>,
    /// If set, receives each setup and operation before the core does.
    pub(crate) trace: Option<&'a mut dyn FnMut(&str)>,
}

impl Plan<'_> {
    pub(crate) fn new(seed: u64, operations: u64, audit_interval: usize) -> Self {
        Plan { seed, operations, audit_interval, took_effect: None, trace: None }
    }

    fn trace(&mut self, prefix: &str, value: &dyn Debug) {
        if let Some(trace) = &mut self.trace {
            trace(&format!("{prefix}{value:?}"));
        }
    }
}

pub(crate) fn run<M: Machine>(mut plan: Plan) -> CoreRun {
    // A runner of their own leaves the cases of a seed the same if a limit is added.
    let mut of_limits = runner(!plan.seed);
    let small = Vec::from_iter(Limits::draw(|_, bound| of_limits.rng().next_u64() % bound));
    plan.trace("limits: ", &small);
    Limits::with(small).expect("the values were drawn").install();
    let (setups, kinds) = (M::setup(), M::operations());
    let weights: Vec<u32> = kinds.iter().map(|(weight, _)| *weight).collect();
    if let Some(took_effect) = &mut plan.took_effect {
        took_effect.resize(kinds.len(), false);
    }
    let mut runner = runner(plan.seed);
    let mut run = CoreRun { operations: 0, failure: None };
    while run.operations < plan.operations && run.failure.is_none() {
        let setup = draw(&setups, &mut runner).current();
        let order = draw_kinds(&weights, M::LENGTH_MAX, &mut runner);
        let mut before = runner.clone();
        let mut operations = order.iter().map(|&kind| (kind, draw(&kinds[kind].1, &mut runner).current()));
        let result = execute::<M>(&setup, &mut operations, &mut plan);
        let applied = &order[..order.len() - operations.len()];
        run.operations += applied.len() as u64;
        if let Err(violation) = result {
            let trees = applied.iter().map(|&kind| draw(&kinds[kind].1, &mut before)).collect();
            run.failure = Some(shrink::<M>(&setup, trees, violation));
        }
    }
    run
}

fn runner(seed: u64) -> TestRunner {
    // XorShift is faster, but needs a well-distributed seed.
    let mut bytes = [0; 16];
    TestRng::from_seed(RngAlgorithm::ChaCha, &seed.to_le_bytes().repeat(4)).fill_bytes(&mut bytes);
    let config = Config { failure_persistence: None, ..Config::default() };
    TestRunner::new_with_rng(config, TestRng::from_seed(RngAlgorithm::XorShift, &bytes))
}

type Tree<T> = Box<dyn ValueTree<Value = T>>;

fn draw<T: Debug>(strategy: &BoxedStrategy<T>, runner: &mut TestRunner) -> Tree<T> {
    strategy.new_tree(runner).expect("no strategy rejects values")
}

/// The kind of each operation of a case. The most frequent kind is never omitted.
fn draw_kinds(weights: &[u32], length_max: usize, runner: &mut TestRunner) -> Vec<usize> {
    const FACTORS: [u32; 8] = [0, 1, 2, 2, 2, 2, 4, 8];
    let mut below = |limit: usize| runner.rng().next_u32() as usize % limit;
    let mut choices = Vec::new();
    for (kind, weight) in weights.iter().enumerate() {
        let factor = FACTORS[below(FACTORS.len())].max((weights.iter().max() == Some(weight)).into());
        choices.extend(std::iter::repeat_n(kind, (weight * factor) as usize));
    }
    (0..=below(length_max)).map(|_| choices[below(choices.len())]).collect()
}

/// Runs one case. In a build that unwinds, a panic is a violation too.
fn execute<M: Machine>(
    setup: &M::Setup,
    operations: &mut dyn Iterator<Item = (usize, M::Operation)>,
    plan: &mut Plan,
) -> Checked {
    let case = || {
        plan.trace("", setup);
        let mut machine = M::create(setup.clone())?;
        for (count, (kind, operation)) in (1usize..).zip(operations) {
            plan.trace("  ", &operation);
            match plan.took_effect.as_mut().filter(|took_effect| !took_effect[kind]) {
                Some(took_effect) => {
                    let before = machine.effects();
                    machine.apply(operation)?;
                    took_effect[kind] = machine.effects() != before;
                }
                None => machine.apply(operation)?,
            }
            if count.is_multiple_of(plan.audit_interval) {
                machine.audit()?;
            }
        }
        machine.finish()?;
        machine.audit()
    };
    catch_unwind(AssertUnwindSafe(case)).unwrap_or_else(|panic| {
        let text = panic.downcast_ref::<String>().map(String::as_str);
        fail!("panic: {}", text.or(panic.downcast_ref::<&str>().copied()).unwrap_or_default())
    })
}

/// Removes and simplifies operations while the same check fails, and describes the result.
fn shrink<M: Machine>(setup: &M::Setup, mut trees: Vec<Tree<M::Operation>>, found: Violation) -> String {
    let execute = |operations: &[M::Operation]| {
        execute::<M>(setup, &mut operations.iter().map(|it| (0, it.clone())), &mut Plan::new(0, 0, 1)).err()
    };
    let mut operations: Vec<_> = trees.iter().map(|tree| tree.current()).collect();
    // With an audit after each operation, a check that is closer to the cause may fail first.
    let mut violation = execute(&operations).unwrap_or(found);
    let mut fails = |operations: &[M::Operation]| {
        let Some(same) = execute(operations).filter(|it| it.location == violation.location) else {
            return false;
        };
        violation = same;
        true
    };
    let mut size = operations.len().div_ceil(2);
    while size > 0 {
        let length = operations.len();
        for start in (0..length).step_by(size).rev() {
            let end = operations.len().min(start + size);
            if fails(&[&operations[..start], &operations[end..]].concat()) {
                operations.drain(start..end);
                trees.drain(start..end);
            }
        }
        if operations.len() == length {
            size /= 2;
        }
    }
    for (at, tree) in trees.iter_mut().enumerate() {
        let mut failed = true;
        for _ in 0..SIMPLIFICATIONS_MAX {
            if !(if failed { tree.simplify() } else { tree.complicate() }) {
                break;
            }
            let previous = std::mem::replace(&mut operations[at], tree.current());
            failed = fails(&operations);
            if !failed {
                operations[at] = previous;
            }
        }
    }
    let lines: Vec<_> = (1..).zip(&operations).map(|(number, it)| format!("{number:4}. {it:?}")).collect();
    format!("{}: {}\n{setup:?}\n{}", violation.location, violation.message, lines.join("\n"))
}

#[cfg(test)]
#[path = "driver_test.rs"]
mod tests;
