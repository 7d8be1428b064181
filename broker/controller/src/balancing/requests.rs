//! Validates changes of the balancer's configs.

use crate::decision::{ApiError, Reason};
use crate::image::ClusterImage;
use balancer::{DECOMMISSIONED, MAINTENANCE, PREFIX, RUNNING_MOVES};
use model::BrokerId;
use model::config::Overrides;

/// Checks the `changed` configs of one broker, or with `None` of all brokers.
pub(crate) fn check(
    image: &ClusterImage,
    broker: Option<BrokerId>,
    changed: &Overrides,
) -> Result<(), ApiError> {
    let reject = |message: String| Err(ApiError::new(Reason::InvalidConfig, message));
    for (name, value) in changed.iter().filter(|(name, _)| name.starts_with(PREFIX)) {
        if broker.is_some() {
            return reject(format!("{name} can only be set as a default of all brokers."));
        }
        if &**name == RUNNING_MOVES {
            return reject(format!("Only the controller sets {name}."));
        }
        if ![DECOMMISSIONED, MAINTENANCE].contains(&&**name) {
            continue;
        }
        for item in value.split(',').map(str::trim).filter(|item| !item.is_empty()) {
            let Ok(id) = item.parse().map(BrokerId) else {
                return reject(format!("{name} must be a list of broker IDs."));
            };
            if image.broker(id).is_none() && image.replicas_on(id) == 0 && !image.is_listed_in(name, id) {
                return reject(format!(
                    "{name} names broker {id}, which is not registered and has no replicas."
                ));
            }
        }
    }
    Ok(())
}
