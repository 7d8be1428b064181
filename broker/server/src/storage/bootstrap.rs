//! The SCRAM credentials that a directory was formatted with, for the first leader of a new cluster.
//!
//! They are in `bootstrap.checkpoint`, a metadata snapshot that also has the feature levels, which Kafka
//! requires there. `kafka-storage format` writes the same file, or the snapshot at offset 0.

use bytes::Bytes;
use controller::{ClusterImage, METADATA_TOPIC, features, scram_record};
use log::PartitionName;
use model::{ClusterId, LeaderEpoch, PartitionIndex, Timestamp};
use records::batch::split;
use records::metadata::{FeatureLevelRecord, MetadataRecord, UserScramCredentialRecord};
use records::snapshot::{self, Part, Reader};
use runtime::{Disk, DiskError, DiskErrorKind};
use sasl::scram::ScramUser;
use std::error::Error;
use std::path::{Path, PathBuf};

const FILE_NAME: &str = "bootstrap.checkpoint";
const ZERO_SNAPSHOT: &str = "00000000000000000000-0000000000.checkpoint";

/// Maximum number of credentials. They are written in one batch.
pub(crate) const CREDENTIALS_MAX: usize = 1000;
/// Maximum size of a credential's user name and salt together.
pub(crate) const CREDENTIAL_BYTES_MAX: usize = 2048;

/// Durably stores the credentials. If there are none, it removes what an interrupted format may have left.
pub(crate) async fn write<D: Disk>(disk: &D, users: &[ScramUser], now: Timestamp) -> Result<(), DiskError> {
    if !users.is_empty() {
        return log::replace(disk, Path::new(""), FILE_NAME, encode(users, now)).await;
    }
    match disk.remove_file(Path::new(FILE_NAME)).await {
        Ok(()) => disk.sync_dir(Path::new("")).await,
        Err(error) if error.kind == DiskErrorKind::NotFound => Ok(()),
        Err(error) => Err(error),
    }
}

/// Reads the credentials. The error names the file and its defect.
pub(crate) async fn read<D: Disk>(disk: &D) -> Result<Vec<UserScramCredentialRecord>, String> {
    let zero = PartitionName::new(METADATA_TOPIC, PartitionIndex(0)).dir().join(ZERO_SNAPSHOT);
    for path in [PathBuf::from(FILE_NAME), zero] {
        let Some(bytes) = log::read_whole(disk, &path).await.map_err(|error| error.to_string())? else {
            continue;
        };
        let credentials = decode(bytes).map_err(|error| format!("{}: {error}", path.display()))?;
        // With dynamic voters, older versions of Kafka write both files, and only one has the credentials.
        if !credentials.is_empty() {
            return Ok(credentials);
        }
    }
    Ok(Vec::new())
}

fn encode(users: &[ScramUser], now: Timestamp) -> Bytes {
    let features = features::bootstrap().iter().map(|&(name, feature_level)| {
        MetadataRecord::from(FeatureLevelRecord { name: name.to_owned(), feature_level })
    });
    let credentials =
        users.iter().map(|user| scram_record(&user.name, user.mechanism, &user.credential).into());
    let batches = snapshot::write(features.chain(credentials), LeaderEpoch(0), Timestamp(0), now);
    let batches: Result<Vec<Bytes>, _> = batches.collect();
    batches.expect("the size of the credentials was checked").concat().into()
}

fn decode(bytes: Bytes) -> Result<Vec<UserScramCredentialRecord>, Box<dyn Error>> {
    let (mut reader, mut credentials) = (Reader::new(), Vec::new());
    // The controller must be able to replay what it is given.
    let mut image = ClusterImage::new(ClusterId("".into()));
    for batch in split(bytes) {
        let Part::Data(batch) = reader.read(&batch?)? else { continue };
        for record in snapshot::metadata(&batch)? {
            if let MetadataRecord::UserScramCredential(credential) = &record {
                image.replay(image.end(), &record)?;
                credentials.push(credential.clone());
            }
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
    Ok(credentials)
}

#[cfg(test)]
#[path = "bootstrap_test.rs"]
mod tests;
