//! Formats all directories of a node.
//!
//! `tidemark format` begins with the metadata directory, whose checks can reject the options. The first start
//! ends with it, so that the next start completes an interrupted attempt.

use super::dir_survey::{self, DirState, Surveyed};
use super::format::{Formatted, Formatting, format_metadata_dir, identity, meta_properties};
use super::initial_features::InitialFeatures;
use super::initial_voters::InitialControllers;
use crate::error::StartError;
use log::{Directory, MetaProperties};
use model::config::BrokerSettings;
use runtime::Runtime;
use sasl::scram::ScramUser;
use std::path::{Path, PathBuf};

/// As `format_with_features`. Returns the result for each directory, in the order of
/// `BrokerSettings::directories`.
pub async fn format_directories<R: Runtime>(
    rt: &R,
    settings: &BrokerSettings,
    mut formatting: Formatting,
    users: &[ScramUser],
    initial: Option<&InitialControllers>,
    features: &InitialFeatures,
) -> Result<Vec<(PathBuf, Formatted)>, StartError> {
    let (others, mut settings) = (dir_survey::survey(rt, settings).await, settings.clone());
    if !others.is_empty() {
        let own = identity(rt).await?;
        check(&settings, formatting, own.as_ref(), &others)?;
        let known = own.iter().chain(others.iter().filter_map(Surveyed::meta)).next();
        settings.cluster_id = settings.cluster_id.or(known.map(|meta| meta.cluster.clone()));
        formatting.ignore_formatted |= formatting.replacement && others.iter().any(|it| it.meta().is_none());
    }
    let own = format_metadata_dir(rt, &settings, formatting, users, initial, features).await?;
    let (Formatted::Now(MetaProperties { cluster, .. }) | Formatted::Before(MetaProperties { cluster, .. })) =
        &own;
    settings.cluster_id = Some(cluster.clone());

    let mut all = vec![(settings.metadata_dir().to_owned(), own)];
    for dir in &others {
        let result = match dir.meta() {
            Some(meta) => Formatted::Before(meta.clone()),
            None => Formatted::Now(format_data_dir(rt, &settings, &dir.path).await?.1),
        };
        all.push((dir.path.clone(), result));
    }
    let order = settings.directories();
    all.sort_by_key(|(path, _)| order.iter().position(|it| it == path));
    Ok(all)
}

fn check<D>(
    settings: &BrokerSettings,
    formatting: Formatting,
    own: Option<&MetaProperties>,
    others: &[Surveyed<D>],
) -> Result<(), StartError> {
    if let Some(conflict) = dir_survey::conflicts(settings, own, others).into_iter().next() {
        return Err(conflict);
    }
    for Surveyed { path, state, .. } in others {
        if let DirState::Failed(why) = state {
            return Err(StartError::Identity(format!("cannot use {}: {why}", path.display())));
        }
    }
    match own {
        None if !formatting.replacement => dir_survey::lost_metadata(others).map_or(Ok(()), Err),
        _ => Ok(()),
    }
}

/// Formats the other directories at a node's first start. Returns `settings` with their cluster ID.
pub(crate) async fn format_new_node<R: Runtime>(
    rt: &R,
    settings: &BrokerSettings,
    others: &mut [Surveyed<R::Disk>],
) -> Result<BrokerSettings, StartError> {
    let mut settings = settings.clone();
    let known = others.iter().find_map(|dir| Some(dir.meta()?.cluster.clone()));
    settings.cluster_id = settings.cluster_id.or(known);
    for dir in others.iter_mut().filter(|dir| matches!(dir.state, DirState::Unformatted)) {
        let (disk, meta) = format_data_dir(rt, &settings, &dir.path).await?;
        settings.cluster_id = Some(meta.cluster.clone());
        dir.state = DirState::Formatted(disk, meta);
    }
    Ok(settings)
}

/// Creates and formats a directory without a metadata log.
async fn format_data_dir<R: Runtime>(
    rt: &R,
    settings: &BrokerSettings,
    path: &Path,
) -> Result<(R::Disk, MetaProperties), StartError> {
    let failed = |why: String| StartError::Identity(format!("cannot format {}: {why}", path.display()));
    let disk = rt.open_disk(path, true).await.map_err(|error| failed(error.to_string()))?;
    let mut directory = Directory::open(disk.clone()).await.map_err(|error| failed(error.to_string()))?;
    if directory.meta().is_some() {
        return Err(failed("it is the same directory as another entry of log.dirs".to_owned()));
    }
    let meta = meta_properties(rt, settings);
    directory.format(meta.clone()).await.map_err(|error| failed(error.to_string()))?;
    Ok((disk, meta))
}
