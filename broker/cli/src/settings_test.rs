//! Tests the loading of settings, and the messages about them at startup.

use super::*;
use model::config::Scope;

const ENV_PROVIDER: &str = "config.providers=env
config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider
";

/// Loads a file with `text`, these variables and these `--set` pairs.
pub(super) fn loaded(
    text: &str,
    from_env: bool,
    variables: &[(&str, &str)],
    set: &[(&str, &str)],
) -> Result<Loaded, String> {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, text).unwrap();
    let set: Vec<_> = set.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
    load(Some(file.path()), from_env, &set, &variables.iter().copied().collect())
        .map_err(|exit| exit.to_string())
}

/// The error for a file with `text` and these variables.
#[track_caller]
pub(super) fn refusal(text: &str, variables: &[(&str, &str)]) -> String {
    loaded(text, true, variables, &[]).map(drop).expect_err(text)
}

#[test]
fn ignored_settings_are_grouped_by_reason() {
    let pairs = [
        ("num.io.threads", "8"),
        ("num.network.threads", "3"),
        ("num.partition", "4"),
        ("my.own", "5"),
        ("retention.ms", "1000"),
        ("zookeeper.connect", "localhost:2181"),
    ];
    let (_, notices) = BrokerSettings::from_pairs(pairs).expect("the settings are accepted");
    let lines = [
        "accepted settings that have no effect: num.io.threads, num.network.threads",
        "ignoring settings that Kafka has removed: zookeeper.connect",
        "ignoring topic-level settings (set the broker config in parentheses instead): retention.ms (log.retention.ms)",
        "ignoring unknown settings: my.own, num.partition (did you mean num.partitions?)",
    ];
    assert_eq!(notices::grouped(&notices), lines);
}

#[test]
fn misspelt_name_gets_a_suggestion() {
    for (misspelt, name) in [
        ("node.di", Some("node.id")),
        ("listener", Some("listeners")),
        ("auto_create_topics_enable", Some("auto.create.topics.enable")),
        ("log.retention.minute", Some("log.retention.minutes")),
        ("confluent.license.topic.replication.factor", None),
        ("acks", None),
        ("", None),
    ] {
        assert_eq!(closest_name(Scope::Broker, misspelt), name, "{misspelt}");
    }
    assert_eq!(closest_name(Scope::Topic, "retention.m"), Some("retention.ms"));
    assert_eq!(closest_name(Scope::Broker, &"listeners".repeat(100_000)), None);
}

#[test]
fn startup_message_has_version_and_explicit_settings() {
    let message = |set: &[(&str, &str)]| loaded("", false, &[], set).unwrap().startup_message();
    let version = env!("CARGO_PKG_VERSION");
    assert_eq!(message(&[]), format!("starting tidemark {version} with default settings"));
    let set = [("num.partitions", "4"), ("log.dirs", "data")];
    assert_eq!(message(&set), format!("starting tidemark {version} with log.dirs=data, num.partitions=4"));
}

#[test]
fn directories_of_a_node_must_not_overlap() {
    let check = |data, metadata| match loaded(
        "",
        false,
        &[],
        &[("log.dirs", data), ("metadata.log.dir", metadata)],
    ) {
        Ok(loaded) => format!("{:?}", loaded.settings.directories()),
        Err(exit) => exit.to_string(),
    };
    for (data, metadata, expected) in [
        ("one,one2", "meta", r#"["one", "one2", "meta"]"#),
        ("one,two", "two/", r#"["one", "two"]"#),
        ("one,two,./one/", "two", "log.dirs lists the directory one twice"),
        ("one,two/../one", "one", "log.dirs lists the directory one twice"),
        ("one/a,one", "one", "one/a (log.dirs) is inside one (log.dirs)"),
        ("one", "one/meta", "one/meta (metadata.log.dir) is inside one (log.dirs)"),
        ("one", "./one", "write both the same way"),
    ] {
        let result = check(data, metadata);
        assert!(result.contains(expected), "{data} and {metadata}: {result}");
    }
}

#[test]
fn node_with_one_formatted_directory_does_not_get_the_default_cluster_id() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("meta.properties"), "").unwrap();
    let dirs = format!("new,{}", dir.path().display());
    let settings = loaded("", true, &[("KAFKA_LOG_DIRS", &dirs)], &[]).unwrap().settings;
    assert_eq!(settings.cluster_id, None);
}

#[test]
fn the_command_line_overrides_the_environment_which_overrides_the_file() {
    let file = "node.id=1\nnum.partitions=1\nbroker.rack=file";
    let variables = [("KAFKA_NODE_ID", "2"), ("KAFKA_NUM_PARTITIONS", "2")];
    let read = |from_env| {
        let settings = loaded(file, from_env, &variables, &[("node.id", "3")]).unwrap().settings;
        (settings.node_id.0, settings.num_partitions, settings.rack.unwrap())
    };
    assert_eq!(read(true), (3, 2, "file".to_owned()));
    assert_eq!(read(false), (3, 1, "file".to_owned()));
}

#[test]
fn the_default_cluster_id_of_the_images_applies_to_a_new_directory_only() {
    let dir = tempfile::tempdir().unwrap();
    let variables = [("KAFKA_LOG_DIRS", dir.path().to_str().unwrap())];
    let id = || loaded("", true, &variables, &[]).unwrap().settings.cluster_id;
    assert_eq!(id(), Some(ClusterId(DEFAULT_CLUSTER_ID.into())));
    std::fs::write(dir.path().join("meta.properties"), "").unwrap();
    assert_eq!(id(), None);
}

#[test]
fn no_message_shows_a_value_that_a_provider_supplied() {
    let message = |name: &str| {
        let text = format!("{ENV_PROVIDER}{name}=${{env:SECRET}}");
        match loaded(&text, false, &[("SECRET", "hunter2")], &[]) {
            Ok(loaded) => format!("{} {:?}", loaded.startup_message(), loaded.warnings),
            Err(error) => error,
        }
    };
    let others = ["ssl.key.password", "plugin.password"].into_iter();
    for name in model::config::table(Scope::Broker).iter().map(|entry| entry.name).chain(others) {
        let message = message(name);
        assert!(!message.to_lowercase().contains("hunter2"), "{name}: {message}");
    }
    assert!(message("broker.rack").contains("broker.rack=${env:SECRET}"));
    assert!(message("node.id").starts_with("Invalid value ${env:SECRET} for configuration node.id"));
}

#[test]
fn data_under_the_literal_name_of_a_reference_stops_the_start() {
    let root = tempfile::tempdir().unwrap();
    let literal = root.path().join("${env:DATA}");
    std::fs::create_dir(&literal).unwrap();
    std::fs::write(literal.join("meta.properties"), "").unwrap();
    let text = format!("{ENV_PROVIDER}log.dirs={}", literal.display());
    let start = || loaded(&text, false, &[("DATA", "data")], &[]);
    assert!(start().unwrap_err().contains("literally named"));
    std::fs::rename(&literal, root.path().join("data")).unwrap();
    assert_eq!(start().unwrap().settings.log_dirs, [root.path().join("data")]);
}

#[test]
fn repeated_superseded_and_literal_values_are_reported() {
    let text = "node.id=1\nnode.id=2\nlog.retention.hours=1\nlog.retention.ms=5\nlog.dirs=${HOME}/data";
    let warnings = loaded(text, false, &[], &[]).unwrap().warnings;
    let names: Vec<&str> = warnings.iter().map(|warning| warning.split_once(": ").unwrap().1).collect();
    assert_eq!(names, ["node.id", "log.retention.hours (log.retention.ms)", "log.dirs"]);
}

#[test]
fn settings_for_a_role_that_the_node_lacks_are_reported() {
    let text = "delete.topic.enable=false\ngroup.max.size=5";
    let warnings = |roles| loaded(text, false, &[], &[("process.roles", roles)]).unwrap().warnings.join("\n");
    assert!(warnings("broker").ends_with("is not a controller: delete.topic.enable"));
    assert!(warnings("controller").ends_with("is not a broker: group.max.size"));
    assert_eq!(warnings("broker,controller"), "");
}

#[test]
fn lines_of_a_broken_value_are_counted_and_not_shown() {
    let text =
        "ssl.keystore.key=-----BEGIN KEY-----\nMIIE\nvQ==\n-----END KEY-----\nplugin.threads=2\nhunter2";
    let warnings = loaded(text, false, &[], &[]).unwrap().warnings;
    assert!(warnings[0].starts_with("ignoring 4 name(s) that do not look like settings (lines 2-4, 6)"));
    assert_eq!(warnings[2], "ignoring unknown settings: plugin.threads");
}

#[test]
fn value_that_contains_another_setting_is_refused() {
    for text in [
        "broker.rack=a\\\nauthorizer.class.name=b",
        "ssl.key.password=a\\\n  ssl.client.auth : required",
        "sasl.jaas.config=Module required; \\\nlisteners=SSL://:1",
        "ssl.cipher.suites=TLS_AES_128_GCM_SHA256,\\\nhunter2",
        "log.dirs=data ssl.key.password=b",
    ] {
        assert!(refusal(text, &[]).contains("contains another setting"), "{text}");
    }
    assert!(loaded("ssl.enabled.protocols=TLSv1.2,\\\n  TLSv1.3", false, &[], &[]).is_ok());
    let continued = "sasl.jaas.config=Module required \\\n ssl.truststore.location=\"a\";\n\
                     super.users=User:CN=a.b,OU=c;\\\n User:d";
    let message = loaded(continued, false, &[], &[]).unwrap().startup_message();
    assert!(message.ends_with("super.users=[hidden, lines 3-4]"), "{message}");
}

#[test]
fn later_error_does_not_show_a_continued_value() {
    let loaded = loaded("ssl.keystore.location=/a.jks \\\nhunter2", false, &[], &[]).unwrap();
    let exit = loaded.redaction.exit(Exit::Usage("cannot read /a.jks hunter2: not found".to_owned()));
    assert_eq!(exit.to_string(), "cannot read [hidden, lines 1-2]: not found");
}

#[test]
fn zookeeper_settings_of_several_brokers_are_refused_for_a_new_directory() {
    let dir = tempfile::tempdir().unwrap();
    let load = |line: &str| {
        loaded(
            &format!("log.dirs={}\nzookeeper.connect=zk:2181\n{line}", dir.path().display()),
            true,
            &[],
            &[],
        )
    };
    for line in [
        "broker.id=2",
        "broker.id=1002",
        "offsets.topic.replication.factor=3",
        "advertised.listeners=PLAINTEXT://kafka-2:1",
    ] {
        assert!(load(line).unwrap_err().contains("separate cluster"), "{line}");
    }
    for line in ["broker.id=0", "broker.id=1001", "broker.id=1\noffsets.topic.replication.factor=1"] {
        let loaded = load(line).unwrap();
        assert_eq!(loaded.settings.cluster_id, None, "{line}");
        assert!(loaded.warnings.iter().any(|warning| warning.contains("a cluster of its own")), "{line}");
    }
    assert!(load("broker.id=2\ncontroller.quorum.voters=2@a:1").is_ok());
    std::fs::write(dir.path().join("meta.properties"), "").unwrap();
    assert!(load("broker.id=2").unwrap().warnings[0].contains("separate cluster"));
}
