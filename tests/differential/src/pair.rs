//! Runs a case on both brokers, and reads the API versions and configs that the generators need.

use crate::apis::{self, APIS};
use crate::areas::{Catalog, Config};
use crate::case::{Step, elements};
use crate::regroup;
use crate::session::{self, Node, Pace, RESERVED, Run};
use serde_json::{Value, json};
use std::time::{SystemTime, UNIX_EPOCH};

/// Apache Kafka and Tidemark.
pub struct Pair {
    kafka: Node,
    tidemark: Node,
    /// The API versions that both brokers support, and Kafka's configs.
    pub catalog: Catalog,
    runs: u64,
}

/// One request and the normalised responses of both brokers.
pub struct Exchange {
    /// The version that was sent.
    pub version: i16,
    /// Apache Kafka's response.
    pub kafka: Value,
    /// Tidemark's response.
    pub tidemark: Value,
    /// Whether the responses differed and were regrouped (`regroup.rs`).
    pub regrouped: bool,
}

impl Exchange {
    /// The responses of both brokers to a request of `api`.
    pub fn new(api: &str, version: i16, kafka: Value, tidemark: Value) -> Exchange {
        if kafka == tidemark || !regroup::APIS.contains(&api) {
            return Exchange { version, kafka, tidemark, regrouped: false };
        }
        let grouped = (regroup::regroup(&kafka), regroup::regroup(&tidemark));
        let regrouped = grouped != (kafka, tidemark);
        Exchange { version, kafka: grouped.0, tidemark: grouped.1, regrouped }
    }
}

/// Milliseconds since the epoch.
pub fn now() -> i64 {
    SystemTime::now().duration_since(UNIX_EPOCH).expect("the clock is after 1970").as_millis() as i64
}

impl Pair {
    /// Connects to both brokers and waits until they are ready.
    pub fn connect(kafka: &str, tidemark: &str, secured: bool) -> Result<Pair, String> {
        let mut kafka = Node::prepare(kafka, true, secured, now())?;
        let mut tidemark = Node::prepare(tidemark, false, secured, now())?;
        let offered =
            [kafka.call("ApiVersions", 3, &software())?, tidemark.call("ApiVersions", 3, &software())?];
        let mut catalog = Catalog { secured, ..Catalog::default() };
        for (api, _) in APIS {
            let schema = apis::request(api);
            let (mut min, mut max) = (schema.versions.min, schema.versions.max);
            // Without a plugin, Kafka responds to the telemetry APIs but does not list them.
            for response in offered.iter().skip(usize::from(api.contains("Telemetry"))) {
                let row = elements(&response["ApiKeys"])
                    .iter()
                    .find(|row| row["ApiKey"].as_i64() == schema.api_key);
                let row = row.ok_or_else(|| format!("one of the brokers does not offer {api}"))?;
                min = min.max(row["MinVersion"].as_i64().unwrap_or_default() as i16);
                max = max.min(row["MaxVersion"].as_i64().unwrap_or_default() as i16);
            }
            catalog.versions.insert(api, min..=max);
        }
        catalog.topic_configs = configs(&mut kafka, 2, &format!("{RESERVED}marker"))?;
        catalog.broker_configs = configs(&mut kafka, 4, "1")?;
        catalog.group_configs = configs(&mut kafka, 32, &format!("{RESERVED}marker"))?;
        Ok(Pair { kafka, tidemark, catalog, runs: 0 })
    }

    /// Runs a case on both brokers at the same time, under names that no earlier run has used.
    pub fn run(&mut self, steps: &[Step], pace: Pace) -> Result<Vec<Exchange>, String> {
        self.runs += 1;
        let start = now();
        let latest = |step: &Step| *self.catalog.versions[step.api.as_str()].end();
        let versions = steps.iter().map(|step| step.version.unwrap_or_else(|| latest(step))).collect();
        // The length is constant, because some cases use topic names at the length limit.
        let prefix = format!("{RESERVED}{:08x}{:02x}-", start as u32, self.runs as u8);
        let run = Run { steps, versions, prefix, start, pace };
        let (kafka, tidemark) = std::thread::scope(|scope| {
            let kafka = scope.spawn(|| session::run(&mut self.kafka, &run));
            let tidemark = session::run(&mut self.tidemark, &run);
            (kafka.join().expect("the session does not panic"), tidemark)
        });
        let failed = |broker: &str, why: String| {
            let lines: Vec<String> = steps.iter().map(Step::to_line).collect();
            format!("{broker} failed: {why}\nin this case:\n{}", lines.join("\n"))
        };
        let kafka = kafka.map_err(|why| failed("Apache Kafka", why))?;
        let tidemark = tidemark.map_err(|why| failed("Tidemark", why))?;
        let responses = steps.iter().zip(run.versions).zip(kafka.into_iter().zip(tidemark));
        Ok(responses
            .map(|((step, version), (kafka, tidemark))| Exchange::new(&step.api, version, kafka, tidemark))
            .collect())
    }
}

fn software() -> Value {
    json!({"ClientSoftwareName": "differential", "ClientSoftwareVersion": "1"})
}

/// All configs that Kafka describes for a resource, sorted by name.
fn configs(kafka: &mut Node, resource_type: i8, name: &str) -> Result<Vec<Config>, String> {
    let request = json!({"Resources": [{"ResourceType": resource_type, "ResourceName": name}]});
    let response = kafka.call("DescribeConfigs", 3, &request)?;
    let config = |entry: &Value| Config {
        name: entry["Name"].as_str().unwrap_or_default().to_owned(),
        config_type: entry["ConfigType"].as_i64().unwrap_or_default(),
        read_only: entry["ReadOnly"] == true,
    };
    let mut configs: Vec<Config> = elements(&response["Results"][0]["Configs"]).iter().map(config).collect();
    configs.sort_by(|a, b| a.name.cmp(&b.name));
    if configs.is_empty() { Err(format!("Kafka describes no configs for {request}")) } else { Ok(configs) }
}
