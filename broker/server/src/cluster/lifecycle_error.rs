//! Classifies the failures of BrokerRegistration and BrokerHeartbeat requests by whether a retry can succeed.

use controller::ApiError;
use kraft::node_client::NodeClientError;
use protocol::ErrorCode;

/// Why a registration or heartbeat failed.
pub(crate) enum AttemptError {
    /// A retry may succeed.
    Retriable(String),
    /// A retry cannot succeed.
    Fatal(String),
    /// This incarnation's epoch is not the registered one.
    Stale(String),
    /// Another process is registered under this broker's id, and may be alive.
    Duplicate(String),
}

impl AttemptError {
    pub(crate) fn why(self) -> String {
        let (AttemptError::Retriable(why)
        | AttemptError::Fatal(why)
        | AttemptError::Stale(why)
        | AttemptError::Duplicate(why)) = self;
        why
    }
}

pub(crate) fn no_controller() -> AttemptError {
    AttemptError::Retriable("there is no active controller".to_owned())
}

pub(crate) fn from_rejection(rejection: ApiError) -> AttemptError {
    let code = kraft::error_codes::controller(rejection.reason);
    classify(code, rejection.message)
}

pub(crate) fn from_link_error(error: NodeClientError) -> AttemptError {
    AttemptError::Retriable(match error {
        NodeClientError::Failed(failure) => format!("no response from the active controller: {failure:?}"),
        NodeClientError::UnsupportedVersion => {
            "the active controller does not support the required API version".to_owned()
        }
    })
}

pub(crate) fn check(code: i16) -> Result<(), AttemptError> {
    match ErrorCode::from_code(code) {
        ErrorCode::None => Ok(()),
        ErrorCode::UnsupportedVersion => {
            let why = "The cluster has finalized a feature that this broker does not support.";
            Err(classify(ErrorCode::UnsupportedVersion, why.to_owned()))
        }
        // The response has no error message field.
        code => Err(classify(code, format!("{} ({code:?})", code.description()))),
    }
}

/// Classifies an error code from the controller.
fn classify(code: ErrorCode, why: String) -> AttemptError {
    match code {
        ErrorCode::InconsistentClusterId | ErrorCode::InvalidRegistration => AttemptError::Fatal(why),
        ErrorCode::UnsupportedVersion => AttemptError::Fatal(format!(
            "{why} If the cluster ran Apache Kafka before, start that again and disable the feature \
             with `kafka-features downgrade`."
        )),
        ErrorCode::StaleBrokerEpoch => AttemptError::Stale(why),
        ErrorCode::DuplicateBrokerRegistration => AttemptError::Duplicate(
            "another process is registered under this broker's id, and may be alive".to_owned(),
        ),
        _ => AttemptError::Retriable(why),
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
