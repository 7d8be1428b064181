//! The voters that a directory is formatted with (KIP-853). As in Kafka, they are in the snapshot at offset
//! 0, and the first leader copies them to the log.

use crate::bootstrap::ZERO_SNAPSHOT;
use model::config::{BrokerSettings, Endpoint};
use model::{BrokerId, CollectByInsert, DirectoryId, Uuid};
use raft::{ReplicaKey, VOTERS_MAX};
use records::control::{KRaftVersionFeature, Voter, VoterEndpoint};
use std::collections::BTreeSet;
use std::str::FromStr;

const NO_ADDRESS: &str = "add the address of the controller listener to advertised.listeners";

/// The options of `kafka-storage format` for dynamic voters.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum InitialControllers {
    /// `--standalone`: this node is the only voter.
    Standalone,
    /// `--initial-controllers`: these nodes are the voters.
    Listed(Vec<InitialController>),
    /// `--no-initial-controllers`: this node joins an existing quorum.
    None,
}

/// A member of `--initial-controllers`, written as `ID@HOST:PORT:DIRECTORY_ID`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InitialController {
    pub key: ReplicaKey,
    pub endpoint: Endpoint,
}

impl FromStr for InitialController {
    type Err = String;

    fn from_str(text: &str) -> Result<InitialController, String> {
        let parse = || {
            let (id, rest) = text.trim().split_once('@')?;
            let (address, directory) = rest.rsplit_once(':')?;
            let directory =
                Some(DirectoryId(directory.parse::<Uuid>().ok()?)).filter(|id| !id.is_reserved())?;
            let key = ReplicaKey {
                id: BrokerId(id.parse().ok().filter(|id| *id >= 0)?),
                directory: Some(directory),
            };
            let endpoint = Endpoint::parse(address).filter(|at| !at.host.is_empty() && !at.is_wildcard())?;
            Some(InitialController { key, endpoint })
        };
        parse().ok_or_else(|| {
            "expected ID@HOST:PORT:DIRECTORY_ID, with an ID from `tidemark random-uuid`".to_owned()
        })
    }
}

/// The first voters of the quorum, for a node whose new directory would get the ID `directory`.
pub(super) fn voters(
    settings: &BrokerSettings,
    option: Option<&InitialControllers>,
    directory: Option<DirectoryId>,
) -> Result<Vec<InitialController>, String> {
    let is_dynamic = settings.quorum_voters.is_empty() && settings.other_bootstrap_servers().next().is_some();
    let voters = match option {
        None if is_dynamic && settings.roles.controller => {
            return Err(
                "without controller.quorum.voters, give one of --standalone, --initial-controllers and \
                        --no-initial-controllers"
                    .to_owned(),
            );
        }
        Some(InitialControllers::None) if !is_dynamic && settings.quorum_voters.is_empty() => {
            return Err("--no-initial-controllers needs another node in controller.quorum.bootstrap.servers"
                .to_owned());
        }
        Some(InitialControllers::None)
            if settings.roles.controller && settings.controller_endpoint().is_none() =>
        {
            return Err(NO_ADDRESS.to_owned());
        }
        None | Some(InitialControllers::None) => return Ok(Vec::new()),
        Some(_) if !settings.quorum_voters.is_empty() => {
            return Err("--standalone and --initial-controllers replace controller.quorum.voters: remove that setting".to_owned());
        }
        Some(_) if !settings.roles.controller || settings.controller_listeners.is_empty() => {
            return Err("--standalone and --initial-controllers need a controller with a listener in \
                        controller.listener.names"
                .to_owned());
        }
        Some(InitialControllers::Listed(voters)) => voters.clone(),
        Some(InitialControllers::Standalone) => {
            let endpoint = settings.controller_endpoint();
            let endpoint = endpoint.ok_or(NO_ADDRESS)?;
            vec![InitialController { key: ReplicaKey { id: settings.node_id, directory }, endpoint }]
        }
    };
    let ids: BTreeSet<BrokerId> = voters.iter().map(|voter| voter.key.id).collect_by_insert();
    if ids.len() != voters.len() || ids.len() > VOTERS_MAX || !ids.contains(&settings.node_id) {
        return Err(format!(
            "--initial-controllers must list this node ({}), each node once, and at most {VOTERS_MAX} nodes",
            settings.node_id
        ));
    }
    Ok(voters)
}

/// Whether `name` is the snapshot at offset 0, or its temporary file.
pub(super) fn is_own_file(name: &str) -> bool {
    name.starts_with(ZERO_SNAPSHOT)
}

/// An entry for a voter set, with both levels of `kraft.version`.
pub fn new_voter(key: ReplicaKey, listener: &str, endpoint: &Endpoint) -> Voter {
    let (name, host, port) = (listener.to_owned(), endpoint.host.clone(), endpoint.port);
    Voter {
        voter_id: key.id.0,
        voter_directory_id: key.directory.map_or(Uuid::ZERO, |directory| directory.0),
        endpoints: vec![VoterEndpoint { name, host, port }],
        k_raft_version_feature: KRaftVersionFeature { min_supported_version: 0, max_supported_version: 1 },
    }
}
