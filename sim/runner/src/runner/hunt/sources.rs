//! The sources of a hunt's runs, and their shares of the processor time.
//!
//! Half of the time goes to new seeds, and half to the stored runs and their variations. The corpus divides
//! each half.

use super::corpus::{Corpus, StoredRun};
use crate::runner::all;
use crate::runner::arguments::HuntArguments;
use crate::runner::cores::Core;
use crate::runner::input::Input;
use crate::runner::source::{self, Source};
use sim_runtime::random::Stream;
use sim_scenario::scenario::variation;
use std::sync::Arc;

/// The input of a run, and its features.
pub(super) type Drawn = (Input, Vec<String>);

/// A share of the processor time.
pub(super) struct Share {
    pub(super) weight: f64,
    pub(super) source: Source,
    /// The seed of a stored run. Without it, the share has the new seeds of its source.
    stored: Option<u64>,
}

/// The sources of one hunt.
pub(super) struct Sources {
    /// In the order of their first runs.
    pub(super) shares: Vec<Share>,
    pub(super) description: String,
    /// The seed for which a stored run is repeated without a change. Only one shard of a hunt has it.
    first_seed: u64,
}

impl Sources {
    /// The sources that the arguments select. `first_seed` decides their order.
    pub(super) fn select(
        arguments: &HuntArguments,
        corpus: &Corpus,
        first_seed: u64,
    ) -> Result<Sources, String> {
        let (mut named, only) = (all()?, &arguments.only);
        if let Some(unknown) = only.iter().find(|name| named.iter().all(|it| it.name != **name)) {
            return Err(format!("the hunt has no scenario {unknown:?}"));
        }
        named.retain(|it| only.is_empty() || only.contains(&it.name));
        let mut description = format!("{} scenarios", named.len());
        let mut sources = Vec::from_iter(named.into_iter().map(Source::from));
        if only.is_empty() {
            let mut swarm = source::swarm()?;
            arguments.with.iter().try_for_each(|feature| swarm.enable(feature))?;
            arguments.without.iter().try_for_each(|feature| swarm.disable(feature))?;
            description.insert_str(0, "the swarm, the cores and ");
            sources.extend(Core::all().map(Source::Core).chain([Source::Swarm(Arc::new(swarm))]));
        }
        // The run of a scenario that was deleted or not selected is left out.
        let stored = |StoredRun { weight, name, seed }: &StoredRun| {
            let source = sources.iter().find(|it| it.name() == variation::source(name))?.clone();
            Some(Share { weight: f64::from(*weight), source: source.varied_as(name), stored: Some(*seed) })
        };
        let stored = halved(corpus.runs.iter().filter_map(stored).collect());
        description += &format!(", with {} stored runs", stored.len());
        let new = |source: Source| Share { weight: corpus.weight(source.name()), source, stored: None };
        let mut shares = halved(sources.into_iter().map(new).collect());
        shares.extend(stored);
        Stream::new(first_seed.wrapping_add(arguments.shard.map_or(0, |it| it.0)), "hunt/order")
            .shuffle(&mut shares);
        Ok(Sources { shares, description, first_seed })
    }

    /// The run of a share for one of the hunt's seeds.
    pub(super) fn draw(&self, share: usize, seed: u64) -> Result<Drawn, String> {
        let Share { source, stored, .. } = &self.shares[share];
        let (source, seed) = match *stored {
            None => (source.clone(), seed),
            Some(stored) if seed == self.first_seed => (source.clone(), stored),
            // A core has no variations, so it gets a seed that no other share has.
            Some(stored) if matches!(source, Source::Core(_)) => {
                (source.clone(), Stream::new(seed, &format!("hunt/{stored}")).below(1 << 53))
            }
            Some(stored) => (source.clone().varied(seed), stored),
        };
        Ok((source.input(seed)?, source.features(seed)))
    }
}

/// Scales the weights so that their sum is a half.
fn halved(mut shares: Vec<Share>) -> Vec<Share> {
    let total: f64 = shares.iter().map(|share| share.weight).sum();
    shares.iter_mut().for_each(|share| share.weight /= 2.0 * total);
    shares
}

#[cfg(test)]
#[path = "sources_test.rs"]
mod tests;
