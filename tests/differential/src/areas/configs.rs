//! Every topic, group and broker config that Kafka describes, with values as people type them.

use super::values::*;
use super::{Catalog, Config};
use serde_json::json;

const TOPIC: i8 = 2;
const BROKER: i8 = 4;
const GROUP: i8 = 32;

/// The group configs that Kafka describes only when they are set, with their `ConfigType`.
const INTERNAL_GROUP_CONFIGS: &[(&str, i64)] = &[
    ("consumer.assignor.offload.enable", 1),
    ("streams.acceptable.recovery.lag", 5),
    ("streams.num.warmup.replicas", 3),
    ("streams.task.offset.interval.ms", 3),
];

/// Values for a config: mostly of its type, with the usual typing mistakes.
fn value(config: &Config) -> Json {
    let name = config.name.as_str();
    let integer = mostly(
        pick![
            "0", "1", "2", "-1", "-2", "9", "14", "17", "22", "100", "1024", "60000", "1048576", "86400000"
        ],
        40,
        pick![
            " 1048576",
            "1048576 ",
            "1048576\n",
            "\t7",
            "+5",
            "007",
            "-0",
            "1.0",
            "1e6",
            "1_000",
            "1,000",
            "0x10",
            "10MB",
            "7d",
            "2147483647",
            "2147483648",
            "-2147483649",
            "9223372036854775807",
            "9223372036854775808",
            "1\u{a0}",
            "٣",
        ],
    );
    let typed = match config.config_type {
        _ if name.ends_with("cleanup.policy") => pick![
            "compact",
            "delete",
            "compact,delete",
            "delete, compact",
            " compact ",
            "Compact",
            "compact,compact",
            "compact,",
            ",",
            "[compact,delete]",
            "compact delete",
            "none",
        ],
        _ if name.ends_with("compression.type") => {
            pick!["gzip", "snappy", "lz4", "zstd", "producer", "uncompressed", "none", "GZIP", " lz4 "]
        }
        _ if name.ends_with("timestamp.type") => {
            pick!["CreateTime", "LogAppendTime", "logappendtime", " CreateTime", "NoTimestampType"]
        }
        _ if name.ends_with("throttled.replicas") => {
            pick![
                "*", "0:1", "0:1,1:1", "0:1, 1:2", " * ", "0", "0:1,*", "a:b", "0:1,", "0:1,0:1", "-1:1", ":"
            ]
        }
        _ if name.ends_with("assignor.name") => pick!["sticky", " sticky", "Sticky", "uniform"],
        _ if name.ends_with("assignment.tags") => pick!["zone", "zone, rack", "zone,zone", "zone,"],
        _ if name.ends_with("topic.name") => pick!["dlq.jobs", " dlq.jobs ", "jobs", "__jobs", "a b"],
        _ if name.ends_with("offset.reset") => pick!["earliest", "Latest", "by_duration:PT1H", "none"],
        _ if name.ends_with("isolation.level") => pick!["read_committed", "READ_COMMITTED"],
        1 => pick!["true", "false", "TRUE", "False", " true ", "yes", "1", "0", "on"],
        3..=5 => integer,
        6 => pick![
            "0", "1", "0.5", ".5", "0.50", "5e-1", "1.5", "-0.1", " 0.25 ", "0,5", "50%", "0.5f", "1d",
            "NaN", "Infinity", "1e-4", "1e9"
        ],
        _ => pick!["a", "a,b", " a , b ", "1"],
    };
    mostly(typed, 8, pick!["", " ", "null", "abc", "\"1\"", NULL])
}

/// One entry of `Configs`, for any of these configs.
fn entry<'a>(configs: impl Iterator<Item = &'a Config>) -> Json {
    weighted(configs.map(|config| (1, object! {Name: pick![config.name], Value: value(config)})).collect())
}

/// An entry with a misspelled name, or with the name of a config of another resource type or of an old
/// release.
fn unknown_entry() -> Json {
    let name = pick![
        "retention",
        "Retention.ms",
        " retention.ms",
        "",
        "log.retention.ms",
        "retention.ms",
        "message.format.version"
    ];
    object! {Name: name, Value: pick!["1000"]}
}

/// The requests that change the configs of a resource, with any operation.
fn alter(catalog: &Catalog, resource: Json, entry: Json, validate_only: Json) -> Steps {
    let request = |api: &'static str, entry: Json| {
        let configs =
            weighted(vec![(16, one(entry.clone())), (3, list(entry.clone(), 2..4)), (1, list(entry, 0))]);
        let resource = merged(vec![resource.clone(), object! {Configs: configs}]);
        catalog.request(api, object! {Resources: one(resource), ValidateOnly: validate_only.clone()})
    };
    // SET is 0; the others are DELETE, APPEND and SUBTRACT.
    let with_operation =
        merged(vec![entry.clone(), object! {ConfigOperation: sometimes(20, pick![1, 1, 2, 2, 3, 3, 9])}]);
    weighted(vec![
        (4, request("IncrementalAlterConfigs", with_operation)),
        (1, request("AlterConfigs", entry)),
    ])
}

fn describe(catalog: &Catalog, resource: Json) -> Steps {
    let keys = pick![
        ["retention.ms"],
        ["log.retention.ms", "no.such.config"],
        ["segment.bytes", "segment.bytes"],
        Vec::<String>::new()
    ];
    let resource = merged(vec![resource, object! {ConfigurationKeys: sometimes(15, keys)}]);
    catalog.request(
        "DescribeConfigs",
        object! {Resources: one(resource), IncludeSynonyms: flag(50), IncludeDocumentation: flag(5)},
    )
}

fn resource(resource_type: i8, name: Json) -> Json {
    object! {ResourceType: pick![resource_type], ResourceName: name}
}

/// Topic configs in CreateTopics, AlterConfigs and IncrementalAlterConfigs.
pub fn topic_case(catalog: &Catalog) -> Steps {
    let entry = mostly(entry(catalog.topic_configs.iter()), 4, unknown_entry());
    let target = resource(TOPIC, mostly(pick!["~a"], 4, topic()));
    let create = object! {Topics: one(object! {Name: pick!["~b"], Configs: list(entry.clone(), 1..3)}), validateOnly: flag(85)};
    let step = weighted(vec![
        (
            4,
            sequence(vec![
                alter(catalog, target.clone(), entry.clone(), flag(1)),
                describe(catalog, target.clone()),
            ]),
        ),
        (8, alter(catalog, target, entry, pick![true])),
        (6, catalog.request("CreateTopics", create)),
    ]);
    sequence(vec![fixed("CreateTopics", json!({"Topics": [{"Name": "~a"}]})), repeated(step, 10..20)])
}

/// The configs of a group, which need not exist.
pub fn group_case(catalog: &Catalog) -> Steps {
    let internal = INTERNAL_GROUP_CONFIGS.iter().map(|&(name, config_type)| Config {
        name: name.to_owned(),
        config_type,
        read_only: false,
    });
    let configs: Vec<Config> = internal.chain(catalog.group_configs.iter().cloned()).collect();
    let (entry, target) = (mostly(entry(configs.iter()), 4, unknown_entry()), resource(GROUP, pick!["~g"]));
    let applied = alter(catalog, target.clone(), entry.clone(), flag(1));
    let step = weighted(vec![
        (1, sequence(vec![applied, describe(catalog, target.clone())])),
        (2, alter(catalog, target, entry, pick![true])),
    ]);
    repeated(step, 10..20)
}

/// Whether the test may apply any value of a broker config: it is a default for topics, so it cannot
/// disconnect the test or stop one of the broker's threads.
fn is_safe(config: &Config) -> bool {
    let name = config.name.as_str();
    let cleaner_resource = ["threads", "buffer", "io.max", "backoff"].iter().any(|word| name.contains(word));
    !config.read_only
        && (name.starts_with("log.") || name.starts_with("compression."))
        && !cleaner_resource
        // Kafka accepts a negative flush interval, and then rejects every change of a topic.
&& !name.contains("flush.interval.ms") && !name.contains("segment.bytes")
        && !name.contains("index.size")
}

/// Broker configs, for one broker and as cluster-wide defaults, and their effect on a topic's configs.
pub fn broker_case(catalog: &Catalog) -> Steps {
    let configs = &catalog.broker_configs;
    let target = resource(BROKER, pick!["", "1"]);
    let any = weighted(vec![
        (12, entry(configs.iter().filter(|config| !config.read_only))),
        (7, entry(configs.iter())),
        (1, unknown_entry()),
    ]);
    let described = mostly(target.clone(), 40, resource(TOPIC, pick!["~a"]));
    let applied =
        alter(catalog, target.clone(), entry(configs.iter().filter(|config| is_safe(config))), flag(1));
    let odd_resource = object! {ResourceType: pick![BROKER, BROKER, 0, 1, 3, 64], ResourceName: pick!["2", "-1", "one", " 1", "01"]};
    let step = weighted(vec![
        (3, sequence(vec![applied, describe(catalog, described)])),
        (16, alter(catalog, target, any, pick![true])),
        (
            1,
            sequence(vec![
                alter(catalog, odd_resource.clone(), unknown_entry(), pick![true]),
                describe(catalog, odd_resource),
            ]),
        ),
    ]);
    sequence(vec![fixed("CreateTopics", json!({"Topics": [{"Name": "~a"}]})), repeated(step, 10..25)])
}
