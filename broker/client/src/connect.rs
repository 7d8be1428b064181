//! Lists, pauses, resumes and restarts the connectors of a Kafka Connect cluster, through its REST API.

use crate::environment::ClientRuntime;
use crate::http::{HttpEndpoint, JsonRequest, basic_authorization, without_credentials};
use crate::security::Lookup;
use bytes::Bytes;
use model::security::Secret;
use model::time::Duration;
use percent_encoding::{NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

const TIMEOUT: Duration = Duration::from_secs(10);
const RESPONSE_BYTES_MAX: usize = 16 << 20;

/// A Connect cluster.
pub struct Connect {
    runtime: ClientRuntime,
    endpoint: HttpEndpoint,
    authorization: Option<Secret>,
}

/// A connector with its tasks. Its configs are left out, because they have passwords.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Connector {
    /// Its name.
    pub name: String,
    /// `source` or `sink`.
    #[serde(rename = "type", default)]
    pub kind: String,
    /// The connector itself.
    pub connector: Unit,
    /// Its tasks.
    pub tasks: Vec<Unit>,
}

/// The state of a connector or of a task.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Unit {
    /// A task's number.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub id: Option<i32>,
    /// Such as `RUNNING`, `PAUSED` or `FAILED`.
    pub state: String,
    /// The worker that runs it.
    pub worker_id: Option<String>,
    /// Java's stack trace of its failure.
    pub trace: Option<String>,
}

/// A change of a connector and its tasks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Action {
    /// Stops moving records until it is resumed.
    Pause,
    /// Ends a pause.
    Resume,
    /// Starts all of it again, also after a failure.
    Restart,
}

impl Action {
    /// Its name in the REST API.
    pub fn name(self) -> &'static str {
        match self {
            Action::Pause => "pause",
            Action::Resume => "resume",
            Action::Restart => "restart",
        }
    }
}

impl Connector {
    /// The connector and its tasks.
    pub fn units(&self) -> impl Iterator<Item = &Unit> {
        std::iter::once(&self.connector).chain(&self.tasks)
    }

    /// The worst state of the connector and its tasks. Connect calls a connector `RUNNING` whatever they do.
    pub fn state(&self) -> &str {
        let failed = self.units().find(|unit| unit.state == "FAILED");
        &failed.or_else(|| self.units().find(|unit| unit.state != "RUNNING")).unwrap_or(&self.connector).state
    }

    /// The number of running tasks.
    pub fn running_tasks(&self) -> usize {
        self.tasks.iter().filter(|task| task.state == "RUNNING").count()
    }
}

impl Unit {
    /// `connector`, or such as `task 0`.
    pub fn name(&self) -> String {
        self.id.map_or("connector".to_owned(), |id| format!("task {id}"))
    }

    /// The innermost cause in the trace.
    pub fn error(&self) -> Option<&str> {
        let lines = || self.trace.iter().flat_map(|trace| trace.lines());
        lines().filter_map(|line| line.strip_prefix("Caused by: ")).next_back().or(lines().next())
    }
}

impl Connect {
    /// `url` may begin with a login, as in `https://user:password@host:8083`. `ssl` has the TLS settings.
    pub async fn new(runtime: ClientRuntime, url: &str, ssl: &Lookup<'_>) -> Result<Connect, String> {
        let (scheme, rest) = url.trim().split_once("://").unwrap_or(("http", url.trim()));
        let (login, address) =
            rest.rsplit_once('@').map_or((None, rest), |(login, address)| (Some(login), address));
        let authorization =
            login.map(|login| basic_authorization(&percent_decode_str(login).decode_utf8_lossy()));
        let endpoint = HttpEndpoint::load(&runtime, &format!("{scheme}://{address}"), ssl).await;
        let endpoint =
            endpoint.map_err(|why| format!("the address of Kafka Connect is not usable: {why}"))?;
        Ok(Connect { runtime, endpoint, authorization })
    }

    /// The connectors, in the order of their names.
    pub async fn connectors(&self) -> Result<Vec<Connector>, String> {
        #[derive(Deserialize)]
        struct Expanded {
            status: Option<Connector>,
        }
        let all: BTreeMap<String, Expanded> =
            serde_json::from_slice(&self.call("GET", "/connectors?expand=status").await?)
                .map_err(|_| "the response is not Kafka Connect's list of connectors: check the address")?;
        let mut connectors = Vec::from_iter(all.into_values().filter_map(|it| it.status));
        for unit in
            connectors.iter_mut().flat_map(|it| std::iter::once(&mut it.connector).chain(&mut it.tasks))
        {
            unit.trace = unit.trace.as_deref().map(without_credentials);
        }
        Ok(connectors)
    }

    /// Asks for a change. The workers make it afterwards.
    pub async fn change(&self, connector: &str, action: Action) -> Result<(), String> {
        // A worker may normalize an empty name or `..` to another route.
        if self.connectors().await?.iter().all(|it| it.name != connector) {
            return Err(format!("Kafka Connect has no connector {connector:?}"));
        }
        let path =
            format!("/connectors/{}/{}", utf8_percent_encode(connector, NON_ALPHANUMERIC), action.name());
        match action {
            Action::Restart => self.call("POST", &format!("{path}?includeTasks=true")).await.map(drop),
            Action::Pause | Action::Resume => self.call("PUT", &path).await.map(drop),
        }
    }

    async fn call(&self, method: &str, path: &str) -> Result<Bytes, String> {
        let request = JsonRequest { method, path, authorization: self.authorization.as_ref(), body: None };
        let response = self
            .endpoint
            .call(&self.runtime, request, RESPONSE_BYTES_MAX, self.runtime.now() + TIMEOUT)
            .await;
        match response.map_err(|why| {
            format!("Kafka Connect does not respond ({why}): check its address and its worker")
        })? {
            (200..300, body) => Ok(body),
            (status @ (401 | 403), _) => Err(format!(
                "Kafka Connect rejects the login with status {status}: put USER:PASSWORD@ before its host"
            )),
            (status, body) => {
                let error: serde_json::Value = serde_json::from_slice(&body).unwrap_or_default();
                let message = without_credentials(error["message"].as_str().unwrap_or("check the address"));
                Err(format!("Kafka Connect responds with status {status}: {message}"))
            }
        }
    }
}
