//! The operator unregisters controllers (KIP-1312): running ones, which must register again, and stopped
//! ones, for which it has sent the registration itself.

use super::{Client, REQUEST_MS, Session, call, connect_to_controller, controllers};
use crate::workload::code;
use client::Connection;
use model::{BrokerId, Instant, Uuid};
use protocol::ErrorCode;
use protocol::messages::api_versions::ApiVersionsRequest;
use protocol::messages::controller_registration::{ControllerRegistrationRequest, Feature};
use protocol::messages::describe_cluster::DescribeClusterRequest;
use protocol::messages::unregister_controller::UnregisterControllerRequest;
use protocol::messages::update_features::{FeatureUpdateKey, UpdateFeaturesRequest};
use sim_checkers::checkers::audits::Observation;
use sim_checkers::checkers::quorum::controller_registrations::Step;
use sim_checkers::checkers::quorum::voter_sets::Observed;

/// The IDs of the controllers that do not run.
const STOPPED: [i32; 3] = [1001, 1002, 1003];
/// The first `metadata.version` at which controllers can be unregistered.
const METADATA_VERSION: i16 = 33;
/// The first ApiVersions version that lists the features whose lowest level is 0.
const ALL_FEATURES_FROM: i16 = 4;
/// The endpoint type of controllers in DescribeCluster.
const CONTROLLERS: i8 = 2;

/// Makes one random change.
pub(super) async fn change(client: &mut Client, session: &mut Session, leader: i32) -> Option<()> {
    if client.stream.chance(300_000) {
        let running = controllers(client);
        let controller_id = *client.stream.pick(&running)?;
        let error =
            call(client, session, 0, &UnregisterControllerRequest { controller_id }).await?.error_code;
        client.recorder().remark(format!(
            "{} unregisters controller {controller_id}: {}",
            client.name,
            code(error)
        ));
        return Some(());
    }
    // A broker would repeat the request after the leader has resigned, which hides the first outcome.
    let mut connection = connect_to_controller(client, leader).await?;
    let id = *client.stream.pick(&STOPPED)?;
    match client.stream.chance(500_000) {
        true => register(client, &mut connection, id).await,
        false => unregister(client, &mut connection, id).await,
    }
}

/// Succeeds if all running controllers are registered. It then unregisters the stopped ones, and registers
/// one of them again, so that the next call finds both states.
pub(super) async fn settle(client: &Client, leader: i32) -> Option<()> {
    let mut connection = connect_to_controller(client, leader).await?;
    let request = DescribeClusterRequest { endpoint_type: CONTROLLERS, ..Default::default() };
    let listed = connection.call(1, &request, client.after_ms(REQUEST_MS)).await.ok()?.brokers;
    if !controllers(client).iter().all(|id| listed.iter().any(|node| node.broker_id == *id)) {
        return None;
    }
    for id in STOPPED {
        unregister(client, &mut connection, id).await?;
    }
    register(client, &mut connection, STOPPED[0]).await
}

/// Registers a controller that has the leader's features and no listeners.
async fn register(client: &Client, leader: &mut Connection, id: i32) -> Option<()> {
    let deadline = client.after_ms(REQUEST_MS);
    let request = ApiVersionsRequest {
        client_software_name: "operator".into(),
        client_software_version: "1".into(),
        ..Default::default()
    };
    let supported = leader.call(ALL_FEATURES_FROM, &request, deadline).await.ok()?.supported_features;
    let features = supported.into_iter().map(|feature| Feature {
        name: feature.name,
        min_supported_version: feature.min_version,
        max_supported_version: feature.max_version,
    });
    let request = ControllerRegistrationRequest {
        controller_id: id,
        incarnation_id: Uuid([7; 16]),
        features: features.collect(),
        ..Default::default()
    };
    let began = client.true_now();
    report(client, began, id, Step::Registering);
    let response = leader.call(0, &request, deadline).await.ok()?;
    (response.error_code == 0).then(|| report(client, began, id, Step::Registered))
}

/// Succeeds if the controller is no longer registered. Raises `metadata.version` if that is too low.
async fn unregister(client: &Client, leader: &mut Connection, id: i32) -> Option<()> {
    let (began, deadline) = (client.true_now(), client.after_ms(REQUEST_MS));
    report(client, began, id, Step::Unregistering);
    let response = leader.call(0, &UnregisterControllerRequest { controller_id: id }, deadline).await.ok()?;
    match ErrorCode::from_code(response.error_code) {
        ErrorCode::None => report(client, began, id, Step::Unregistered),
        ErrorCode::ControllerIdNotRegistered => report(client, began, id, Step::NotRegistered),
        ErrorCode::UnsupportedVersion => {
            report(client, began, id, Step::Unsupported);
            let update = FeatureUpdateKey {
                feature: "metadata.version".into(),
                max_version_level: METADATA_VERSION,
                ..Default::default()
            };
            let request = UpdateFeaturesRequest { feature_updates: vec![update], ..Default::default() };
            // If the upgrade fails, the next UnregisterController request shows that.
            let _ = leader.call(1, &request, deadline).await;
            return None;
        }
        _ => return None,
    }
    Some(())
}

fn report(client: &Client, began: Instant, id: i32, step: Step) {
    client.observed(began, Observation::Voters(Observed::Registration(BrokerId(id), step)));
}
