//! Classifies the failures of BrokerRegistration and BrokerHeartbeat requests by whether a retry can succeed.

use crate::support::node_client::LinkError;
use controller::Refusal;
use protocol::ErrorCode;

/// Why a registration or heartbeat failed.
pub(crate) enum Failed {
    /// A retry may succeed.
    ForNow(String),
    /// A retry cannot succeed.
    ForGood(String),
    /// This incarnation's epoch is not the registered one.
    Stale(String),
    /// Another process is registered under this broker's id, and may be alive.
    Taken(String),
}

impl Failed {
    pub(super) fn why(self) -> String {
        let (Failed::ForNow(why) | Failed::ForGood(why) | Failed::Stale(why) | Failed::Taken(why)) = self;
        why
    }
}

pub(crate) fn no_controller() -> Failed {
    Failed::ForNow("there is no active controller".to_owned())
}

pub(crate) fn refused(refusal: Refusal) -> Failed {
    let code = crate::kraft::error_codes::controller(refusal.reason);
    judge(code, refusal.message)
}

pub(crate) fn lost(error: LinkError) -> Failed {
    Failed::ForNow(match error {
        LinkError::Failed(failure) => format!("the active controller has not answered: {failure:?}"),
        LinkError::Unspoken => "the active controller speaks another version".to_owned(),
    })
}

pub(crate) fn check(code: i16) -> Result<(), Failed> {
    match ErrorCode::from_code(code) {
        ErrorCode::None => Ok(()),
        ErrorCode::UnsupportedVersion => {
            let why = "The cluster has finalized a feature that this broker does not support.";
            Err(judge(ErrorCode::UnsupportedVersion, why.to_owned()))
        }
        // The response has no error message field.
        code => Err(judge(code, format!("{} ({code:?})", code.description()))),
    }
}

/// Classifies an error code from the controller.
fn judge(code: ErrorCode, why: String) -> Failed {
    match code {
        ErrorCode::InconsistentClusterId | ErrorCode::InvalidRegistration => Failed::ForGood(why),
        ErrorCode::UnsupportedVersion => Failed::ForGood(format!(
            "{why} If Apache Kafka was here before: start it again, and take the feature back by \
             `kafka-features downgrade`."
        )),
        ErrorCode::StaleBrokerEpoch => Failed::Stale(why),
        ErrorCode::DuplicateBrokerRegistration => {
            Failed::Taken("another process is registered under this broker's id, and may be alive".to_owned())
        }
        _ => Failed::ForNow(why),
    }
}

/// The reason why a broker cannot join the cluster or stay in it.
#[derive(Debug, thiserror::Error)]
pub enum LifecycleError {
    /// The controller rejected the registration, and a retry would not help.
    #[error("{0}")]
    Rejected(String),
    /// The metadata publisher stopped before it applied the registration.
    #[error("cannot apply the cluster metadata")]
    MetadataNotApplied,
    /// Another process has replaced this broker's registration too often.
    #[error("another process with a copy of this data directory keeps registering with this broker's id")]
    Displaced,
}
