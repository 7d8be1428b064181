//! What a directory was formatted with, for the first leader of a new cluster.
//!
//! The feature levels and SCRAM credentials are in `bootstrap.checkpoint`, a metadata snapshot.
//! `kafka-storage format` writes the same file, or the snapshot at offset 0, which also has the first voters.

use bytes::Bytes;
use controller::{ClusterImage, features, scram_record};
use log::PartitionName;
use model::{ClusterId, LeaderEpoch, Timestamp};
use records::batch::split;
use records::control::VotersRecord;
use records::metadata::{FeatureLevelRecord, MetadataRecord, UserScramCredentialRecord};
use records::snapshot::{self, Part, Reader};
use runtime::{Disk, DiskError, DiskErrorKind};
use sasl::scram::ScramUser;
use std::error::Error;
use std::path::{Path, PathBuf};

const FILE_NAME: &str = "bootstrap.checkpoint";
pub(super) const ZERO_SNAPSHOT: &str = "00000000000000000000-0000000000.checkpoint";

/// Maximum number of credentials. They are written in one batch.
pub(crate) const CREDENTIALS_MAX: usize = 1000;
/// Maximum size of a credential's user name and salt together.
pub(crate) const CREDENTIAL_BYTES_MAX: usize = 2048;

/// The records that a directory was formatted with.
#[derive(Debug, Default)]
pub struct Bootstrap {
    pub features: Vec<FeatureLevelRecord>,
    pub credentials: Vec<UserScramCredentialRecord>,
}

/// Durably stores the feature levels, the credentials and the voters, and removes what an interrupted format
/// may have left. The metadata log's directory must exist if there are voters.
pub async fn write<D: Disk>(
    disk: &D,
    levels: Option<Vec<(&str, i16)>>,
    users: &[ScramUser],
    voters: Option<VotersRecord>,
    now: Timestamp,
) -> Result<(), DiskError> {
    let has_records = levels.is_some() || !users.is_empty();
    let levels = levels.as_deref().unwrap_or(features::bootstrap());
    let records = has_records.then(|| encode(levels, users, None, now));
    replace_or_remove(disk, Path::new(""), FILE_NAME, records).await?;
    let voters = voters.map(|voters| encode(levels, users, Some(voters), now));
    replace_or_remove(disk, &metadata_dir(), ZERO_SNAPSHOT, voters).await
}

async fn replace_or_remove<D: Disk>(
    disk: &D,
    dir: &Path,
    name: &str,
    content: Option<Bytes>,
) -> Result<(), DiskError> {
    if let Some(content) = content {
        return log::replace(disk, dir, name, content).await;
    }
    match disk.remove_file(&dir.join(name)).await {
        Ok(()) => disk.sync_dir(dir).await,
        Err(error) if error.kind == DiskErrorKind::NotFound => Ok(()),
        Err(error) => Err(error),
    }
}

fn metadata_dir() -> PathBuf {
    PartitionName::metadata().dir()
}

/// Reads the feature levels and the credentials. The error names the file and its defect.
pub async fn read<D: Disk>(disk: &D) -> Result<Bootstrap, String> {
    for path in [PathBuf::from(FILE_NAME), metadata_dir().join(ZERO_SNAPSHOT)] {
        let Some(bytes) = log::read_whole(disk, &path).await.map_err(|error| error.to_string())? else {
            continue;
        };
        let bootstrap = decode(bytes).map_err(|error| format!("{}: {error}", path.display()))?;
        // With dynamic voters, older versions of Kafka write both files, and only one has metadata records.
        if !bootstrap.features.is_empty() || !bootstrap.credentials.is_empty() {
            return Ok(bootstrap);
        }
    }
    Ok(Bootstrap::default())
}

fn encode(
    levels: &[(&str, i16)],
    users: &[ScramUser],
    voters: Option<VotersRecord>,
    now: Timestamp,
) -> Bytes {
    let features = levels.iter().map(|&(name, feature_level)| {
        MetadataRecord::from(FeatureLevelRecord { name: name.to_owned(), feature_level })
    });
    let credentials =
        users.iter().map(|user| scram_record(&user.name, user.mechanism, &user.credential).into());
    let batches = snapshot::write(features.chain(credentials), LeaderEpoch(0), Timestamp(0), now);
    let batches: Result<Vec<Bytes>, _> = batches.with_voters(voters).collect();
    batches.expect("the size of the credentials was checked").concat().into()
}

fn decode(bytes: Bytes) -> Result<Bootstrap, Box<dyn Error>> {
    let (mut reader, mut features, mut credentials) = (Reader::new(), Vec::new(), Vec::new());
    // The controller must be able to replay what it is given.
    let mut image = ClusterImage::new(ClusterId("".into()));
    for batch in split(bytes) {
        let Part::Data(batch) = reader.read(&batch?)? else { continue };
        for record in snapshot::metadata(&batch)? {
            match &record {
                MetadataRecord::UserScramCredential(credential) => credentials.push(credential.clone()),
                MetadataRecord::FeatureLevel(level) => {
                    // Whether a level is supported matters only if the cluster is new.
                    features.push(level.clone());
                    continue;
                }
                _ => continue,
            }
            image.replay(image.end(), &record)?;
        }
    }
    reader.finish()?;
    let is_large = |credential: &UserScramCredentialRecord| {
        credential.name.len() + credential.salt.len() > CREDENTIAL_BYTES_MAX
    };
    if credentials.len() > CREDENTIALS_MAX || credentials.iter().any(is_large) {
        return Err(format!(
            "the limit is {CREDENTIALS_MAX} credentials of {CREDENTIAL_BYTES_MAX} bytes each"
        )
        .into());
    }
    Ok(Bootstrap { features, credentials })
}

#[cfg(test)]
#[path = "bootstrap_test.rs"]
mod tests;
