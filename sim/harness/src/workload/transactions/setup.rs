//! Reads and changes `transaction.version`, and registers transactional IDs before the clients start.

use super::requests;
use super::router::{REQUEST_MS, Router, Target};
use crate::workload::session::api_versions_request;
use crate::workload::{Client, Session};
use protocol::messages::update_features::{FeatureUpdateKey, UpdateFeaturesRequest};
use sim_scenario::scenario::transactions::LATEST_VERSION;

const FEATURE: &str = "transaction.version";
/// The first ApiVersions version with finalized features.
const FEATURES_FROM: i16 = 3;
/// The first UpdateFeatures version with an upgrade type, and two of those types.
const TYPES_FROM: i16 = 1;
const UPGRADE: i8 = 1;
const SAFE_DOWNGRADE: i8 = 2;

/// The `transaction.version` that a broker knows.
pub(crate) async fn transaction_version(client: &Client, session: &mut Session) -> Option<i16> {
    let deadline = client.after_ms(REQUEST_MS);
    let response = session.connection.call(FEATURES_FROM, &api_versions_request(), deadline).await.ok()?;
    let feature = response.finalized_features.iter().find(|feature| feature.name == FEATURE);
    Some(feature.map_or(0, |feature| feature.max_version_level))
}

/// Lowers `transaction.version` of a new cluster and registers `ids`. Returns false at the client's deadline.
pub(crate) async fn prepare(mut client: Client, version: i16, ids: Vec<String>) -> bool {
    while version < LATEST_VERSION && set_version(&mut client, version, SAFE_DOWNGRADE).await.is_none() {
        if client.over() {
            return false;
        }
        client.rest_ms(100).await;
    }
    let Some(mut router) = Router::open(&mut client, 0).await else { return false };
    for id in ids {
        let (request, target) = (requests::init(&id, 1_000, None), Target::TransactionCoordinator(id));
        while router.send(&mut client, &target, None, request.clone()).await.is_err() {
            if client.over() {
                return false;
            }
        }
    }
    true
}

/// Raises `transaction.version` by one level with each operation.
pub(super) async fn upgrade(mut client: Client) {
    loop {
        client.next_operation().await;
        let Some(mut session) = Session::open(&mut client).await else { return };
        match transaction_version(&client, &mut session).await {
            Some(LATEST_VERSION..) => return,
            // If it fails, the next operation tries again.
            Some(version) => _ = set_version(&mut client, version + 1, UPGRADE).await,
            None => {}
        }
    }
}

async fn set_version(client: &mut Client, level: i16, upgrade_type: i8) -> Option<()> {
    let mut session = Session::open(client).await?;
    let update = FeatureUpdateKey {
        feature: FEATURE.into(),
        max_version_level: level,
        upgrade_type,
        ..Default::default()
    };
    let request = UpdateFeaturesRequest {
        timeout_ms: REQUEST_MS as i32,
        feature_updates: vec![update],
        validate_only: false,
    };
    let version = session.version::<UpdateFeaturesRequest>().max(TYPES_FROM);
    let response = session.connection.call(version, &request, client.after_ms(REQUEST_MS)).await.ok()?;
    (response.error_code == 0 && response.results.iter().all(|result| result.error_code == 0)).then_some(())
}
