//! One broker under test, and the requests that the test sends for its own purposes: waiting until a change
//! is visible, and removing what a case has created.

use super::RESERVED;
use super::symbols::Symbols;
use crate::case::{Step, elements, find_all};
use crate::connection::{Connection, OUTCOME, RESPONSE_TIMEOUT};
use serde_json::{Value, json};
use std::time::{Duration, Instant};

/// The user of the test's own requests to a secured broker.
const SUPER_USER: &str = "admin";

/// A broker and the test's own connection to it.
pub struct Node {
    /// `HOST:PORT`.
    pub address: String,
    /// Whether the broker responds to an admin request before it has applied the change, as Kafka does.
    pub applies_metadata_late: bool,
    /// The broker's log directory.
    pub log_dir: String,
    /// Whether connections must log in.
    secured: bool,
    connection: Connection,
    /// The name of the topic, the group and the subscription that the barriers use.
    marker: String,
    marker_value: i64,
}

impl Node {
    /// Connects, creates the marker topic, and waits until the coordinators are loaded.
    pub fn prepare(
        address: &str,
        applies_metadata_late: bool,
        secured: bool,
        now: i64,
    ) -> Result<Node, String> {
        let mut node = Node {
            address: address.to_owned(),
            applies_metadata_late,
            log_dir: String::new(),
            secured,
            connection: connect(address, secured.then_some(SUPER_USER))?,
            marker: format!("{RESERVED}marker"),
            marker_value: now,
        };
        let topic = json!({"Topics": [{"Name": node.marker}]});
        node.until("the marker topic", |node| {
            let created = node.call("CreateTopics", 7, &topic)?;
            Ok([0, 36].iter().any(|code| created["Topics"][0]["ErrorCode"] == *code))
        })?;
        node.until("share.version 2", |node| {
            let update = json!({"Feature": "share.version", "MaxVersionLevel": 2, "UpgradeType": 1});
            Ok(node.call("UpdateFeatures", 2, &json!({"FeatureUpdates": [update]}))?["ErrorCode"] == 0)
        })?;
        node.until("the group coordinator", |node| {
            node.call("FindCoordinator", 3, &json!({"Key": node.marker}))?;
            node.group_barrier()
        })?;
        node.until("the transaction coordinator", |node| {
            node.call("FindCoordinator", 3, &json!({"Key": node.marker, "KeyType": 1}))?;
            Ok(node.call("InitProducerId", 4, &json!({"TransactionalId": node.marker}))?["ErrorCode"] == 0)
        })?;
        node.until("the share coordinator", |node| {
            let topics = json!([{"TopicName": node.marker, "Partitions": [{}]}]);
            let alter = json!({"GroupId": format!("{}-share", node.marker), "Topics": topics});
            let altered = node.call("AlterShareGroupOffsets", 0, &alter)?;
            Ok(find_all(&altered, "ErrorCode").iter().all(|code| **code == 0))
        })?;
        node.until("producer ids", |node| Ok(node.call("InitProducerId", 4, &json!({}))?["ErrorCode"] == 0))?;
        let dirs = node.call("DescribeLogDirs", 2, &json!({"Topics": []}))?;
        node.log_dir = dirs["Results"][0]["LogDir"].as_str().unwrap_or_default().to_owned();
        Ok(node)
    }

    /// Opens a connection. On a secured broker it logs in as `user`, by default the super user.
    pub fn connect(&self, user: Option<&str>) -> Result<Connection, String> {
        connect(&self.address, self.secured.then_some(user.unwrap_or(SUPER_USER)))
    }

    /// Sends a request that the broker must respond to.
    pub fn call(&mut self, api: &str, version: i16, body: &Value) -> Result<Value, String> {
        let response = self.connection.call(api, version, body);
        match response[OUTCOME].as_str() {
            Some(outcome) => Err(format!("{api} {body} to {}: {outcome}", self.address)),
            None => Ok(response),
        }
    }

    fn until(&mut self, what: &str, done: impl Fn(&mut Node) -> Result<bool, String>) -> Result<(), String> {
        let deadline = Instant::now() + RESPONSE_TIMEOUT;
        while !done(self)? {
            if Instant::now() > deadline {
                return Err(format!("{}: timeout while waiting for {what}", self.address));
            }
            std::thread::sleep(Duration::from_millis(1));
        }
        Ok(())
    }

    /// Returns when the broker has applied all metadata that was committed before the call.
    ///
    /// Kafka updates its metadata cache first and its replicas, configs and coordinators afterwards, one
    /// delta at a time. The first marker may share a delta with the awaited change. The second is in a later
    /// delta, so it becomes visible only after the earlier delta is fully applied.
    pub fn metadata_barrier(&mut self) -> Result<(), String> {
        for _ in 0..2 {
            self.marker_value += 1;
            // The marker is a client metrics subscription, because no other config decides whether it is
            // valid. It matches no client, so that its interval appears in no compared response.
            let value = (1000 + self.marker_value % 1_000_000).to_string();
            let configs = json!([
                {"Name": "interval.ms", "Value": value},
                {"Name": "match", "Value": format!("client_id={}", self.marker)},
            ]);
            let set =
                json!({"Resources": [{"ResourceType": 16, "ResourceName": self.marker, "Configs": configs}]});
            self.call("IncrementalAlterConfigs", 1, &set)?;
            let get = json!({"Resources": [{
                "ResourceType": 16, "ResourceName": self.marker, "ConfigurationKeys": ["interval.ms"],
            }]});
            self.until("the broker to apply metadata", |node| {
                Ok(node.call("DescribeConfigs", 1, &get)?["Results"][0]["Configs"][0]["Value"] == value)
            })?;
        }
        Ok(())
    }

    /// Commits an offset. All groups share one partition, so the coordinator's earlier writes are then
    /// committed too. Returns whether the commit succeeded.
    pub fn group_barrier(&mut self) -> Result<bool, String> {
        let commit = json!({"GroupId": self.marker, "Topics": [{"Name": self.marker, "Partitions": [{}]}]});
        Ok(self.call("OffsetCommit", 8, &commit)?["Topics"][0]["Partitions"][0]["ErrorCode"] == 0)
    }

    /// Returns when the markers of these transactional ids are written.
    pub fn transaction_barrier(&mut self, ids: &[String]) -> Result<(), String> {
        self.until("transaction markers", |node| {
            let described = node.call("DescribeTransactions", 0, &json!({"TransactionalIds": ids}))?;
            let mut states = find_all(&described, "TransactionState").into_iter().filter_map(Value::as_str);
            Ok(!states.any(|state| state.starts_with("Prepare")))
        })
    }

    /// The names and ids of all topics.
    pub fn topics(&mut self) -> Result<Value, String> {
        self.call("Metadata", 12, &json!({"Topics": null}))
    }

    /// Removes the topics, groups, quotas, broker configs, ACLs and tokens that a case has created, and
    /// aborts its transactions.
    pub fn clean_up(&mut self, steps: &[Step], symbols: &Symbols) -> Result<(), String> {
        for id in symbols.transactional_ids() {
            self.call("InitProducerId", 4, &json!({"TransactionalId": id}))?;
            self.transaction_barrier(&[id])?;
        }
        for group in symbols.names_in(steps, "GroupId") {
            let described = self.call("DescribeGroups", 5, &json!({"Groups": [group]}))?;
            let known = symbols.member_ids.iter().map(|(id, _)| json!(id));
            let ids = find_all(&described, "MemberId").into_iter().cloned().chain(known);
            let members: Value = ids.map(|id| json!({"MemberId": id})).collect();
            self.call("LeaveGroup", 4, &json!({"GroupId": group, "Members": members}))?;
            for (kind, version) in [("Consumer", 0), ("Share", 1), ("Streams", 0)] {
                let described =
                    self.call(&format!("{kind}GroupDescribe"), version, &json!({"GroupIds": [group]}))?;
                for id in find_all(&described, "MemberId") {
                    let leave = json!({"GroupId": group, "MemberId": id, "MemberEpoch": -1});
                    self.call(&format!("{kind}GroupHeartbeat"), version, &leave)?;
                }
            }
            self.call("DeleteGroups", 2, &json!({"GroupsNames": [group]}))?;
        }
        let topics = self.topics()?;
        let names = find_all(&topics, "Name").into_iter().filter_map(Value::as_str);
        let own: Vec<&str> = names.filter(|name| name.contains(&symbols.prefix)).collect();
        if !own.is_empty() {
            self.call("DeleteTopics", 5, &json!({"TopicNames": own}))?;
        }
        let quotas = steps.iter().any(|step| step.api == "AlterClientQuotas");
        if quotas {
            self.remove_quotas()?;
        }
        let broker = steps.iter().flat_map(|step| find_all(&step.body, "ResourceType")).any(|ty| ty == 4);
        if broker {
            self.remove_broker_configs()?;
        }
        if self.secured {
            self.remove_acls_and_tokens()?;
        }
        if quotas || broker || self.secured { self.metadata_barrier() } else { Ok(()) }
    }

    fn remove_acls_and_tokens(&mut self) -> Result<(), String> {
        let any =
            json!({"ResourceTypeFilter": 1, "PatternTypeFilter": 1, "Operation": 1, "PermissionType": 1});
        self.call("DeleteAcls", 3, &json!({"Filters": [any]}))?;
        for token in elements(&self.call("DescribeDelegationToken", 3, &json!({}))?["Tokens"]) {
            // Even a super user cannot expire the token of another owner.
            let expire = json!({"Hmac": token["Hmac"], "ExpiryTimePeriodMs": -1});
            let response =
                self.connect(token["PrincipalName"].as_str())?.call("ExpireDelegationToken", 2, &expire);
            if response["ErrorCode"] != 0 {
                return Err(format!("{}: cannot remove a token: {response}", self.address));
            }
        }
        Ok(())
    }

    fn remove_quotas(&mut self) -> Result<(), String> {
        let quotas = self.call("DescribeClientQuotas", 1, &json!({}))?;
        for entry in elements(&quotas["Entries"]) {
            let keys = find_all(&entry["Values"], "Key").into_iter();
            let ops: Value = keys.map(|key| json!({"Key": key, "Remove": true})).collect();
            self.call(
                "AlterClientQuotas",
                1,
                &json!({"Entries": [{"Entity": entry["Entity"], "Ops": ops}]}),
            )?;
        }
        Ok(())
    }

    /// Replaces the dynamic broker configs with those of a new cluster, in which the controller sets
    /// `min.insync.replicas`.
    fn remove_broker_configs(&mut self) -> Result<(), String> {
        let reset = json!({"Resources": [
            {"ResourceType": 4, "ResourceName": "1"},
            {"ResourceType": 4, "ResourceName": "", "Configs": [{"Name": "min.insync.replicas", "Value": "1"}]},
        ]});
        let response = self.call("AlterConfigs", 2, &reset)?;
        match find_all(&response, "ErrorCode").iter().all(|code| **code == 0) {
            true => Ok(()),
            false => Err(format!("{}: cannot reset the broker configs: {response}", self.address)),
        }
    }
}

fn connect(address: &str, user: Option<&str>) -> Result<Connection, String> {
    let mut connection = Connection::open(address)?;
    user.map_or(Ok(()), |user| connection.log_in(user))?;
    Ok(connection)
}
