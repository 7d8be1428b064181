//! Starts Tidemark on Apache Kafka's data directory. It must serve every record unchanged, and groups must
//! resume from their committed offsets. ACLs, SCRAM users and delegation tokens must keep their effect.

use tidemark_tests::{Peer, directory, kafka_tools, kcat, run};

const CODECS: [&str; 5] = ["none", "gzip", "snappy", "lz4", "zstd"];
/// A kcat format that prints every field of a record.
const RECORD_FORMAT: &str = "%p %o %T %k %h %s\n";
/// Records per topic, enough to need several batches.
const RECORDS: usize = 3000;

/// kcat finds the end of a partition with a fetch that waits this long.
const SHORT_FETCH: &str = "fetch.wait.max.ms=10";

/// Runs kcat and returns its output.
fn run_kcat(address: &str, arguments: &[&str], input: &str) -> Option<String> {
    Some(run(&mut kcat(address, arguments)?, input.as_bytes()).expect("kcat").text())
}

fn read(address: &str, topic: &str) -> Option<String> {
    run_kcat(address, &["-C", "-t", topic, "-e", "-q", "-X", SHORT_FETCH, "-f", RECORD_FORMAT], "")
}

/// Consumes the records after the group's committed offsets.
fn read_as_group(address: &str, topic: &str) -> Option<Vec<String>> {
    let output =
        run_kcat(address, &["-G", "readers", "-X", "auto.offset.reset=earliest", "-e", "-q", topic], "")?;
    Some(output.lines().map(str::to_owned).collect())
}

fn take_over(clean_shutdown: bool) -> Option<()> {
    let peer = Peer::start_with(&[])?;
    let address = peer.address();
    let lines = |what: &str, range: std::ops::Range<usize>| -> String {
        range.map(|n| format!("key-{}:{what}-{n}\n", n % 50)).collect()
    };
    for codec in CODECS {
        let arguments = ["-P", "-t", codec, "-z", codec, "-K:", "-H", "of=kcat"];
        run_kcat(&address, &arguments, &lines(codec, 0..RECORDS))?;
    }
    assert_eq!(read_as_group(&address, "gzip")?.len(), RECORDS);
    let stored: Vec<String> = CODECS.iter().map(|codec| read(&address, codec)).collect::<Option<_>>()?;

    let mut broker = peer.replace_with_tidemark(clean_shutdown);
    for (codec, stored) in CODECS.iter().zip(&stored) {
        assert_eq!(stored.lines().count(), RECORDS);
        assert_eq!(read(&address, codec).as_ref(), Some(stored), "{codec}, clean shutdown: {clean_shutdown}");
    }
    run_kcat(&address, &["-P", "-t", "gzip", "-K:"], &lines("more", 0..10))?;
    assert_eq!(read_as_group(&address, "gzip")?, (0..10).map(|n| format!("more-{n}")).collect::<Vec<_>>());
    broker.stop();
    broker.restart();
    assert_eq!(read(&address, "gzip")?.lines().count(), RECORDS + 10);
    Some(())
}

#[test]
fn serial_serves_kafka_data_after_clean_shutdown() {
    let _lock = crate::serial::lock();
    let _ = take_over(true);
}

#[test]
fn serial_serves_kafka_data_after_kill() {
    let _lock = crate::serial::lock();
    let _ = take_over(false);
}

/// Makes the client listener need a login. The controller listener stays open to the anonymous super user.
const SECURED: &[&str] = &[
    "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
    "inter.broker.listener.name=PLAINTEXT",
    "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512",
    "sasl.mechanism.inter.broker.protocol=PLAIN",
    "listener.name.plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule \
     required username=\"admin\" password=\"secret\" user_admin=\"secret\";",
    "listener.name.plaintext.scram-sha-512.sasl.jaas.config=\
     org.apache.kafka.common.security.scram.ScramLoginModule required;",
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users=User:admin;User:ANONYMOUS",
    "delegation.token.secret.key=key",
];

/// Runs one of Kafka's tools with a login, and returns its output. `login` is the options of the JAAS line.
fn run_tool(address: &str, mechanism: &str, login: &str, command: &str) -> Option<String> {
    let module = if mechanism == "PLAIN" { "plain.PlainLoginModule" } else { "scram.ScramLoginModule" };
    let scratch = directory();
    let file = scratch.path().join("client.properties");
    let properties = format!(
        "security.protocol=SASL_PLAINTEXT\nsasl.mechanism={mechanism}\n\
         sasl.jaas.config=org.apache.kafka.common.security.{module} required {login};\n"
    );
    std::fs::write(&file, properties).expect("writing the client's properties");
    let mut tool = kafka_tools()?;
    tool.args(command.split(' ')).args(["--bootstrap-server", address, "--command-config"]).arg(&file);
    Some(run(&mut tool, b"").expect(command).text())
}

fn take_over_secured() -> Option<()> {
    const TOOLS: &str = "org.apache.kafka.tools";
    let peer = Peer::start_configured(&[], SECURED)?;
    let address = peer.address();
    let admin = |command: &str| run_tool(&address, "PLAIN", r#"username="admin" password="secret""#, command);
    let as_admin = "-X security.protocol=SASL_PLAINTEXT -X sasl.mechanism=PLAIN -X sasl.username=admin";
    for topic in ["orders", "payroll"] {
        let produce = format!("-P -t {topic} {as_admin} -X sasl.password=secret");
        run_kcat(&address, &produce.split(' ').collect::<Vec<_>>(), "record\n")?;
    }
    admin(
        "org.apache.kafka.tools.ConfigCommand --alter --user alice --add-config SCRAM-SHA-512=[password=hers]",
    )?;
    admin(&format!(
        "{TOOLS}.AclCommand --add --allow-principal User:alice --operation Read --topic ord \
         --resource-pattern-type prefixed"
    ))?;
    let created = admin(&format!(
        "{TOOLS}.DelegationTokenCommand --create --max-life-time-period -1 --owner-principal User:alice"
    ))?;
    let row = created.lines().find(|line| line.contains("User:alice") && line.contains("=="));
    let columns: Vec<&str> =
        row.unwrap_or_else(|| panic!("no token in {created}")).split_whitespace().collect();
    let token = format!(r#"username="{}" password="{}" tokenauth="true""#, columns[0], columns[1]);

    let _broker = peer.replace_configured(false, SECURED);
    for login in [r#"username="alice" password="hers""#, &token] {
        let topics = run_tool(&address, "SCRAM-SHA-512", login, &format!("{TOOLS}.TopicCommand --list"))?;
        assert_eq!(topics.trim(), "orders");
    }
    Some(())
}

#[test]
fn serial_enforces_kafka_acls_for_its_users_and_tokens() {
    let _lock = crate::serial::lock();
    let _ = take_over_secured();
}
