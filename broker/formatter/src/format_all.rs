//! Formats all directories of a node.
//!
//! `tidemark format` begins with the metadata directory, whose checks can reject the options. The first start
//! ends with it, so that the next start completes an interrupted attempt.

use crate::dir_survey::{self, DirState, Surveyed};
use crate::error::StartError;
use crate::format::{Formatted, Formatting, format_metadata_dir, identity, meta_properties};
use crate::initial_features::InitialFeatures;
use crate::initial_voters::InitialControllers;
use log::{Directory, MetaProperties, PartitionName};
use model::config::BrokerSettings;
use runtime::{Disk, Runtime};
use sasl::scram::ScramUser;
use std::path::{Path, PathBuf};

/// Durably formats the directories of the node that `settings` describe, and returns the result for each, in
/// the order of `BrokerSettings::directories`. After an error or a crash, a directory is either formatted or
/// can be formatted again.
///
/// The cluster ID is `settings.cluster_id`, or a random one for a single-node cluster. The quorum has dynamic
/// voters if `initial` is given. The first active controller writes its `users` and `features` to the
/// metadata log, so give all controllers the same ones. Until then, each controller accepts its own users.
pub async fn format_directories<R: Runtime>(
    rt: &R,
    settings: &BrokerSettings,
    mut formatting: Formatting,
    users: &[ScramUser],
    initial: Option<&InitialControllers>,
    features: &InitialFeatures,
) -> Result<Vec<(PathBuf, Formatted)>, StartError> {
    let (others, mut settings) = (dir_survey::survey(rt, settings).await, settings.clone());
    let mut is_relocating = false;
    if !others.is_empty() {
        let own = identity(rt).await?;
        check(&settings, own.as_ref(), &others)?;
        let known = own.iter().chain(others.iter().filter_map(Surveyed::meta)).next();
        settings.cluster_id = settings.cluster_id.or(known.map(|meta| meta.cluster.clone()));
        is_relocating = own.is_none() && formatting.ignore_formatted && has_metadata_log(rt, &others).await;
        if own.is_none() && !is_relocating {
            check_replacement(rt, &settings, formatting, &others).await?;
        }
        formatting.ignore_formatted |= formatting.replacement && others.iter().any(|it| it.meta().is_none());
    }
    let own = match is_relocating {
        // The metadata log brings the votes and the voters along.
        true => Formatted::Now(write_identity(rt, &settings, rt.disk(), settings.metadata_dir()).await?),
        false => format_metadata_dir(rt, &settings, formatting, users, initial, features).await?,
    };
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
    Ok(())
}

/// Whether a node with a formatted directory has its metadata log, there or in the new metadata directory.
async fn has_metadata_log<R: Runtime>(rt: &R, others: &[Surveyed<R::Disk>]) -> bool {
    let own = rt.disk().list(&PartitionName::metadata().dir()).await.unwrap_or_default();
    let is_moved = own.iter().any(|entry| entry.name.ends_with(".log"));
    others.iter().any(|dir| dir.meta().is_some() && (is_moved || dir.has_metadata_log))
}

/// Checks that the node may get a new, empty metadata log.
async fn check_replacement<R: Runtime>(
    rt: &R,
    settings: &BrokerSettings,
    formatting: Formatting,
    others: &[Surveyed<R::Disk>],
) -> Result<(), StartError> {
    let sole = dir_survey::sole_metadata_missing(rt.disk(), settings, others).await;
    let lost = dir_survey::lost_metadata(others).filter(|_| !formatting.replacement);
    dir_survey::misplaced_metadata(settings, others).or(sole).or(lost).map_or(Ok(()), Err)
}

/// Formats the other directories at a node's first start. Returns `settings` with their cluster ID.
pub async fn format_new_node<R: Runtime>(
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
    let disk = rt.open_disk(path, true).await.map_err(|error| cannot_format(path, &error))?;
    let meta = write_identity(rt, settings, &disk, path).await?;
    Ok((disk, meta))
}

async fn write_identity<R: Runtime>(
    rt: &R,
    settings: &BrokerSettings,
    disk: &R::Disk,
    path: &Path,
) -> Result<MetaProperties, StartError> {
    let mut directory = Directory::open(disk.clone()).await.map_err(|error| cannot_format(path, &error))?;
    if directory.meta().is_some() {
        return Err(cannot_format(path, &"it is the same directory as another entry of log.dirs"));
    }
    let meta = meta_properties(rt, settings);
    directory.format(meta.clone()).await.map_err(|error| cannot_format(path, &error))?;
    Ok(meta)
}

fn cannot_format(path: &Path, why: &dyn std::fmt::Display) -> StartError {
    StartError::Identity(format!("cannot format {}: {why}", path.display()))
}
