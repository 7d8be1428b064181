//! Stock clients and Kafka's tools against nodes with TLS, SASL and ACLs. The settings and the keystores are
//! in `tests/security`. `cargo xtask conformance security` runs the slower tests, here and in
//! `conformance.rs`.

use std::process::Command;
use tidemark_tests::{Output, SecuredCluster, assert_no_secret, kafka_tools, kcat, root, stores, wait_until};

fn java(main: impl AsRef<std::ffi::OsStr>) -> Command {
    let mut java = kafka_tools().expect("the cluster has checked it");
    java.arg(main);
    java
}

/// Runs kafka-configs as admin, on node 1 and for it.
fn broker_configs(cluster: &SecuredCluster, arguments: &[&str]) -> Output {
    let mut tool = java("org.apache.kafka.tools.ConfigCommand");
    tool.args([
        "--bootstrap-server",
        &cluster.address(1, "SASL_SSL"),
        "--command-config",
        "admin.properties",
    ]);
    cluster.run(tool.args(["--broker", "1"]).args(arguments))
}

/// Runs kcat on a listener of node 1. The first setting is the security protocol.
fn run_kcat(
    cluster: &SecuredCluster,
    listener: &str,
    settings: &[&str],
    arguments: &[&str],
) -> Option<Output> {
    let mut kcat = kcat(&cluster.address(1, listener), arguments)?;
    kcat.args(["-X", "ssl.ca.location=ca.crt", "-X", &format!("security.protocol={}", settings[0])]);
    Some(cluster.run(kcat.args(settings[1..].iter().flat_map(|setting| ["-X", setting]))))
}

/// The serial number of the certificate that a listener presents.
fn serial_number(cluster: &SecuredCluster, id: usize, listener: &str) -> String {
    let script = "openssl s_client -connect $0 -cert alice.crt -key alice.key | openssl x509 -noout -serial";
    let output = cluster.run(Command::new("sh").args(["-c", script, &cluster.address(id, listener)]));
    output.expect("openssl").text().trim().replace("serial=", "")
}

/// The status and the whole response of an HTTP request to node 1.
fn curl(cluster: &SecuredCluster, listener: &str, path: &str, options: &[&str]) -> (String, String) {
    let scheme = if listener.ends_with("SSL") { "https" } else { "http" };
    let mut curl = Command::new("curl");
    curl.args(["--silent", "--show-error", "--include", "--noproxy", "*", "--cacert", "ca.crt"])
        .args(options);
    curl.arg(format!("{scheme}://{}{path}", cluster.address(1, listener)));
    let response = cluster.run(&mut curl).expect("curl").text();
    (response.split(' ').nth(1).unwrap_or_default().to_owned(), response)
}

#[test]
fn serial_java_client_uses_every_mechanism_tokens_and_reauthentication() {
    let _lock = crate::serial::lock();
    let Some(cluster) = SecuredCluster::start(1) else { return };
    let hmac =
        cluster.run(&mut java(root().join("tests/clients/Security.java"))).expect("Security.java").text();
    assert!(!cluster.output(1).contains(hmac.trim()), "the log has the HMAC of a delegation token");
    cluster.expect_logged(&["login failed", "the signature algorithm", "none"]);
    for event in ["created", "renewed", "expired"] {
        cluster.expect_logged(&[&format!(
            "{event} delegation token principal=\"User:alice\" address=127.0.0.1"
        )]);
    }
    cluster.assert_no_secret_logged();
}

#[test]
fn python_clients_use_every_mechanism() {
    let Some(cluster) = SecuredCluster::start(1) else { return };
    cluster.check(&["librdkafka_uses_every_mechanism", "kafka_python_uses_every_mechanism"]);
    cluster.expect_logged(&["denied", "User:alice", "127.0.0.1", "TOPIC:\"bob\""]);
    cluster.assert_no_secret_logged();
}

#[test]
fn serial_sessions_are_renewed_or_closed() {
    let _lock = crate::serial::lock();
    let Some(cluster) = SecuredCluster::start(1) else { return };
    cluster.check(&["python_clients_reauthenticate", "expired_session_is_closed"]);
    cluster.assert_no_secret_logged();
}

/// Debian 12's kcat has a librdkafka that repeats its SCRAM nonce.
#[test]
fn kcat_logs_in_with_a_password_or_a_certificate() {
    let Some(cluster) = SecuredCluster::start(1) else { return };
    let certificate = ["SSL", "ssl.keystore.location=alice.p12", "ssl.keystore.password=store-secret"];
    let (user, password) = ("sasl.username=alice", "sasl.password=alice-secret");
    for (topic, settings) in [
        ("alice-plain", &["SASL_SSL", "sasl.mechanism=PLAIN", user, password][..]),
        ("alice-scram-256", &["SASL_SSL", "sasl.mechanism=SCRAM-SHA-256", user, password]),
        ("alice-scram-512", &["SASL_SSL", "sasl.mechanism=SCRAM-SHA-512", user, password]),
        ("alice-certificate", &certificate),
    ] {
        let kcat = |arguments: &[&str]| run_kcat(&cluster, settings[0], settings, arguments);
        let Some(produced) = kcat(&["-P", "-t", topic, "-l", "names.ext"]) else { return };
        produced.expect("producing");
        let consumed = kcat(&["-C", "-t", topic, "-c", "1"]).expect("checked above").expect("consuming");
        assert_eq!(consumed.stdout, std::fs::read(stores().join("names.ext")).expect("the produced file"));
    }
}

#[test]
fn serial_user_quota_throttles_only_the_user_who_logged_in() {
    let _lock = crate::serial::lock();
    let Some(cluster) = SecuredCluster::start(1) else { return };
    let mut configs = java("org.apache.kafka.tools.ConfigCommand");
    configs.args(["--bootstrap-server", &cluster.address(1, "SASL_SSL")]);
    configs.args("--command-config admin.properties --alter --user alice".split(' '));
    cluster.run(configs.args(["--add-config", "producer_byte_rate=10"])).expect("setting the quota");
    for (user, is_throttled) in [("admin", false), ("alice", true)] {
        let login = [format!("sasl.username={user}"), format!("sasl.password={user}-secret")];
        let settings = ["SASL_SSL", "sasl.mechanism=PLAIN", &login[0], &login[1]];
        let arguments = ["-P", "-v", "-t", "alice-quota", "ca.crt"];
        let Some(produced) = run_kcat(&cluster, "SASL_SSL", &settings, &arguments) else { return };
        let messages = produced.expect("producing").stderr;
        assert_eq!(messages.contains("throttled"), is_throttled, "{user}: {messages}");
    }
}

#[test]
fn old_clients_log_in_with_sasl_handshake_v0() {
    let Some(cluster) = SecuredCluster::start(1) else { return };
    cluster.check(&["kafka_python_uses_handshake_v0"]);
    cluster.assert_no_secret_logged();
}

#[test]
fn failed_logins_name_their_cause_in_the_audit_log() {
    let Some(cluster) = SecuredCluster::start(1) else { return };
    cluster.check(&["librdkafka_reports_failed_logins"]);
    for texts in [
        ["alice", "PLAIN", "wrong password"],
        ["alice", "SCRAM-SHA-256", "wrong password"],
        ["mallory", "SCRAM-SHA-256", "unknown user"],
        ["SASL_SSL", "OAUTHBEARER", "it has expired"],
        ["SASL_SSL", "OAUTHBEARER", "sasl.oauthbearer.expected.audience"],
        ["TLS", "certificate", "expired on"],
    ] {
        cluster.expect_logged(&[&["login failed", "127.0.0.1"][..], &texts].concat());
    }
    for (listener, protocol, cause) in [
        ("SASL_SSL", "PLAINTEXT", "the client sent plaintext to a TLS listener"),
        ("SASL_PLAINTEXT", "SSL", "TLS"),
        ("SASL_PLAINTEXT", "PLAINTEXT", "Metadata"),
        ("SSL", "SSL", "no certificate"),
    ] {
        let Some(listed) = run_kcat(&cluster, listener, &[protocol], &["-L", "-m", "1"]) else { return };
        assert!(!listed.success, "{}", listed.text());
        cluster.expect_logged(&["login failed", listener, cause]);
    }
    cluster.assert_no_secret_logged();
}

#[test]
fn invalid_security_setting_stops_the_start_with_its_cause() {
    let expired = format!("ssl.keystore.location={}", stores().join("expired.p12").display());
    let jaas = "listener.name.sasl_ssl.plain.sasl.jaas.config";
    let kerberos =
        format!("{jaas}=com.sun.security.auth.module.Krb5LoginModule required keyTab=\"a-secret\";");
    let unfinished =
        format!("{jaas}=org.apache.kafka.common.security.plain.PlainLoginModule required a=\"a-secret");
    for (setting, texts) in [
        ("ssl.keystore.location=missing.jks", ["ssl.keystore.location", "missing.jks", "cannot read"]),
        ("ssl.keystore.password=wrong-secret", ["keystore.jks", "ssl.keystore.password", "is wrong"]),
        (&expired, ["expired.p12", "CN=Alice", "expired on"]),
        (&kerberos, ["SASL_SSL", "Krb5LoginModule", "not supported"]),
        (&unfinished, ["SASL_SSL", "line 1, column 68", "no closing quote"]),
    ] {
        let Some(output) = SecuredCluster::start_error(setting) else { return };
        assert!(texts.iter().all(|text| output.contains(text)), "{setting}: {output}");
        assert_no_secret(&output);
    }
}

#[test]
fn http_needs_the_login_of_its_listener() {
    let Some(cluster) = SecuredCluster::start(1) else { return };
    let token = |file| std::fs::read_to_string(stores().join(file)).expect("a token");
    let (valid, expired) = (token("alice.jwt"), token("expired.jwt"));
    // alice can log in, but may not describe the cluster.
    for (listener, path, options, expected) in [
        ("SASL_SSL", "/health", &[][..], "200"),
        ("SASL_PLAINTEXT", "/ready", &[], "200"),
        ("SASL_SSL", "/metrics", &[], "401"),
        ("SASL_SSL", "/metrics", &["--user", "admin:wrong-secret"], "401"),
        ("SASL_SSL", "/metrics", &["--oauth2-bearer", &expired], "401"),
        ("SASL_SSL", "/metrics", &["--oauth2-bearer", &valid], "403"),
        ("SASL_PLAINTEXT", "/metrics", &["--user", "alice:alice-secret"], "403"),
        // This listener has neither OAUTHBEARER nor SCRAM-SHA-512, for which admin has a credential.
        ("SASL_PLAINTEXT", "/metrics", &["--oauth2-bearer", &valid], "401"),
        ("SASL_PLAINTEXT", "/metrics", &["--user", "admin:admin-secret"], "401"),
        ("SSL", "/metrics", &["--cert", "alice.crt", "--key", "alice.key"], "403"),
        ("SSL", "/metrics", &["--cert", "rotated.crt", "--key", "rotated.key"], "200"),
        ("SASL_SSL", "/metrics", &["--user", "admin:admin-secret"], "200"),
    ] {
        let (status, response) = curl(&cluster, listener, path, options);
        assert_eq!(status, expected, "{listener} {path} {options:?}: {response}");
        assert_eq!(response.contains("tidemark_"), (path, expected) == ("/metrics", "200"), "{response}");
        assert_no_secret(&response);
    }
    cluster.assert_no_secret_logged();
}

#[test]
fn secured_listener_at_its_limit_serves_probes_and_then_waiting_clients() {
    let Some(cluster) = SecuredCluster::start(1) else { return };
    let limits = "listener.name.ssl.max.connections=1,listener.name.sasl_plaintext.max.connections=1";
    broker_configs(&cluster, &["--alter", "--add-config", limits]).expect("setting the limits");
    let certificate = ["SSL", "ssl.keystore.location=alice.p12", "ssl.keystore.password=store-secret"];
    let password =
        ["SASL_PLAINTEXT", "sasl.mechanism=PLAIN", "sasl.username=alice", "sasl.password=alice-secret"];
    for settings in [&certificate[..], &password] {
        let held = std::net::TcpStream::connect(cluster.address(1, settings[0])).expect("connecting");
        let options = ["--cert", "alice.crt", "--key", "alice.key", "--max-time", "8"];
        assert_eq!(curl(&cluster, settings[0], "/health", &options).0, "200");
        let release = std::thread::spawn(move || {
            std::thread::sleep(std::time::Duration::from_millis(500));
            drop(held);
        });
        let Some(listed) = run_kcat(&cluster, settings[0], settings, &["-L", "-m", "30"]) else { return };
        assert!(!listed.expect("listing").stderr.contains("Disconnected"), "the client waited");
        release.join().expect("the thread does not panic");
    }
}

#[test]
fn address_over_its_limit_gets_only_a_few_handshakes() {
    let Some(cluster) = SecuredCluster::start(1) else { return };
    broker_configs(&cluster, &["--alter", "--add-config", "max.connections.per.ip=1"])
        .expect("setting the limit");
    let address = cluster.address(1, "SSL");
    let _held = std::net::TcpStream::connect(&address).expect("connecting");
    let mut curl = Command::new("curl");
    curl.args("--silent --noproxy * --cacert ca.crt --cert alice.crt --key alice.key --parallel".split(' '));
    let probes =
        cluster.run(curl.args(["--parallel-immediate", &format!("https://{address}/health?[1-100]")]));
    let served = probes.text().matches("alive").count();
    assert!((1..60).contains(&served), "{served} of 100 probes were served");
}

/// Node 1 takes all requests. Each node leads one partition, and checks the ACLs of its own.
#[test]
fn serial_rest_runs_as_its_client_on_every_node() {
    let _lock = crate::serial::lock();
    let Some(cluster) = SecuredCluster::start(3) else { return };
    let (admin, alice) = (["--user", "admin:admin-secret"], ["--user", "alice:alice-secret"]);
    let post = |listener, path: &str, login: &[&str], body: &str| {
        curl(
            &cluster,
            listener,
            path,
            &[login, &["--header", "Content-Type: application/json", "--data", body]].concat(),
        )
    };
    let topics = "/v3/clusters/MkU3OEVBNTcwNTJENDM2Qk/topics";
    let topic = |name| format!(r#"{{"topic_name":"{name}","partitions_count":3,"replication_factor":1}}"#);
    for (name, login, status) in [("alice-rest", alice, "201"), ("bob", alice, "403"), ("bob", admin, "201")]
    {
        let response = post("SASL_SSL", topics, &login, &topic(name));
        assert_eq!(response.0, status, "{}", response.1);
    }
    for acl in [
        "--allow-principal User:alice --operation Describe --topic bob",
        "--deny-principal User:alice --deny-host 127.0.0.2 --operation Write --topic alice-rest",
    ] {
        let mut tool = java("org.apache.kafka.tools.AclCommand");
        tool.args(["--bootstrap-server", &cluster.address(1, "SASL_SSL"), "--add"]);
        cluster
            .run(tool.args(["--command-config", "admin.properties"]).args(acl.split(' ')))
            .expect("kafka-acls");
    }
    let token = std::fs::read_to_string(stores().join("alice.jwt")).expect("a token");
    let from_denied_host = [&alice[..], &["--interface", "127.0.0.2"]].concat();
    for (listener, topic, login, status) in [
        ("SASL_SSL", "alice-rest", &["--oauth2-bearer", &token][..], "200"),
        ("SASL_PLAINTEXT", "alice-rest", &alice, "200"),
        ("SSL", "alice-rest", &["--cert", "alice.crt", "--key", "alice.key"], "200"),
        ("SASL_SSL", "bob", &admin, "200"),
        ("SASL_SSL", "bob", &alice, "403"),
        ("SASL_SSL", "alice-rest", &from_denied_host, "403"),
        ("SASL_SSL", "alice-rest", &[], "401"),
    ] {
        for partition in 0..3 {
            let response =
                post(listener, &format!("/topics/{topic}/records?partition={partition}"), login, "[7]");
            assert_eq!(response.0, status, "{listener} {topic}-{partition} {login:?}: {}", response.1);
        }
    }
    let read =
        |topic| curl(&cluster, "SASL_PLAINTEXT", &format!("/topics/{topic}/records?format=jsonl"), &alice);
    assert_eq!(read("alice-rest").1.matches(r#""value":7"#).count(), 9);
    assert_eq!(read("bob").0, "403");
    for (id, texts) in (1..=3).flat_map(|id| [(id, ["127.0.0.1", "bob"]), (id, ["127.0.0.2", "alice-rest"])])
    {
        let is_denial =
            |line: &str| ["denied", "User:alice", "Produce"].iter().chain(&texts).all(|it| line.contains(it));
        wait_until(&format!("node {id} logs {texts:?}"), || cluster.output(id).lines().any(is_denial));
    }
    // The second request of a connection does not inherit the first one's login.
    let url = format!("http://{}/topics", cluster.address(1, "SASL_PLAINTEXT"));
    let mut twice = Command::new("curl");
    for (at, user) in ["alice:alice-secret", "alice:wrong-secret"].into_iter().enumerate() {
        twice.args((at > 0).then_some("--next")).args(["--silent", "--noproxy", "*", "--user", user, &url]);
        twice.args(["--output", "/dev/null", "--write-out", "%{http_code}/%{num_connects} "]);
    }
    assert_eq!(cluster.run(&mut twice).expect("curl").text(), "200/1 401/0 ");
    cluster.assert_no_secret_logged();
}

#[test]
fn serial_cluster_survives_certificate_rotation_and_kills() {
    let _lock = crate::serial::lock();
    let Some(mut cluster) = SecuredCluster::start(3) else { return };
    cluster.check(&[
        "scram_user_logs_in_until_it_is_deleted",
        "create_replicated_topic",
        "append_to_replicated_topic",
    ]);

    // Node 1 gets a new keystore for one listener through kafka-configs, and node 2 for all in the same file.
    assert_eq!([1, 2].map(|id| serial_number(&cluster, id, "SASL_SSL")), ["01", "01"]);
    let rotate = |keystore: &str| {
        let (prefix, path) = ("listener.name.sasl_ssl.ssl.keystore", stores().join(keystore));
        let configs = format!("{prefix}.location={},{prefix}.password=store-secret", path.display());
        broker_configs(&cluster, &["--alter", "--add-config", &configs])
    };
    let other_name = rotate("alice.p12");
    assert!(!other_name.success && other_name.stderr.contains("InvalidRequestException"), "{other_name:?}");
    rotate("rotated.p12").expect("kafka-configs");
    std::fs::copy(stores().join("rotated.p12"), cluster.keystore(2)).expect("replacing the keystore");
    for (id, listener) in [(1, "SASL_SSL"), (2, "SASL_SSL"), (2, "CONTROLLER")] {
        wait_until("the listener has the new certificate", || serial_number(&cluster, id, listener) == "02");
    }
    assert_eq!(serial_number(&cluster, 1, "SSL"), "01");
    let described = broker_configs(&cluster, &["--describe", "--all"]).expect("kafka-configs").text();
    assert!(
        described.contains("listener.name.sasl_ssl.ssl.keystore.password=null sensitive=true"),
        "{described}"
    );
    assert_no_secret(&described);

    cluster.kill(3);
    cluster.check(&["append_to_replicated_topic"]);
    // After a stop of the whole cluster, the nodes log in to each other with what is on their disks.
    cluster.kill(1);
    cluster.kill(2);
    cluster.restart();
    cluster.check(&["all_replicas_are_in_sync", "read_two_appends"]);
    wait_until("node 1 has its dynamic keystore again", || serial_number(&cluster, 1, "SASL_SSL") == "02");
    cluster.assert_no_secret_logged();
}

#[test]
#[ignore = "cargo xtask conformance"]
fn security_tools_print_the_same_as_on_kafka() {
    let _lock = crate::serial::lock();
    let (Some(kafka), Some(tidemark)) = (SecuredCluster::start_kafka(), SecuredCluster::start(1)) else {
        return;
    };
    let sources = root().join("tests/security");
    let mut compare = java(sources.join("CompareTools.java"));
    compare
        .arg(sources.join("commands.txt"))
        .args([&kafka, &tidemark].map(|side| side.address(1, "SASL_SSL")));
    println!("{}", tidemark.run(&mut compare).expect("CompareTools.java").text());
    tidemark.assert_no_secret_logged();
}

#[test]
fn running_cluster_is_secured_as_the_manual_says_without_a_failed_write() {
    use tidemark_tests::{Broker, binary, directory, free_port, python, root, script};
    let Some(python) = python().filter(|_| !Broker::skips_own()) else { return };
    for quorum in ["dynamic", "static"] {
        let (home, page) = (directory(), root().join("docs/operate/secure-a-cluster.md"));
        let paths = [std::path::absolute(binary()).unwrap(), home.path().to_owned(), page];
        let mut arguments = Vec::from_iter(paths.iter().map(|path| path.display().to_string()));
        arguments.push(quorum.to_owned());
        arguments.extend((0..4).map(|_| free_port().to_string()));
        let arguments = Vec::from_iter(arguments.iter().map(String::as_str));
        let output = script(&python, "secure_running.py", &arguments).expect(quorum);
        assert_eq!(output.text().matches("acknowledged records were read at their offsets").count(), 2);
    }
}
