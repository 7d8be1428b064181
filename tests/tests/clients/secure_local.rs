//! Follows a new user through `tidemark local --secure`: its files, users, ACLs and the usual mistakes.

use launcher::Process;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};
use tidemark_tests::{Output, TOPICS, binary, directory, kafka_tools, kcat, local, run, wait_until};

/// A mistake must be reported well before the commands' request timeout of 30 s.
const PROMPTLY: Duration = Duration::from_secs(20);

struct SecureCluster {
    process: Process,
    dir: PathBuf,
    brokers: String,
    /// The admin's client properties, as the cluster printed their path.
    admin: String,
}

impl SecureCluster {
    fn start(dir: &Path) -> SecureCluster {
        let arguments = "--secure --port 0 --set offsets.topic.num.partitions=1 \
                         --set transaction.state.log.num.partitions=1";
        let (process, dir) = (local(dir, &Vec::from_iter(arguments.split(' '))), dir.to_owned());
        let mut cluster = SecureCluster { process, dir, brokers: String::new(), admin: String::new() };
        wait_until("the cluster prints how to use it", || {
            cluster.process.check().expect("starting");
            cluster.process.output().contains("admin.kcat.conf\n")
        });
        cluster.brokers = cluster.printed_after("connect to ").trim_end_matches(';').to_owned();
        cluster.admin = cluster.printed_after("--command-config ");
        cluster
    }

    fn printed_after(&self, text: &str) -> String {
        let output = self.process.output();
        let word = output.rsplit_once(text).and_then(|(_, rest)| rest.split_whitespace().next());
        word.unwrap_or_else(|| panic!("{text} is not printed")).to_owned()
    }

    fn security_file(&self, name: &str) -> String {
        std::fs::read_to_string(self.dir.join("tidemark-cluster/security").join(name)).expect(name)
    }

    /// Writes a copy of the admin's properties for another user, and returns its path.
    fn properties(&self, user: &str, password: &str) -> String {
        let text = self.security_file("admin.properties").replace("\"admin\"", &format!("\"{user}\""));
        self.write(
            &format!("{user}-{password}"),
            &text.replace(self.security_file("admin.password").trim(), password),
        )
    }

    fn write(&self, name: &str, text: &str) -> String {
        std::fs::write(self.dir.join(name), text).expect("writing a file");
        self.dir.join(name).display().to_string()
    }

    fn stop(mut self) {
        self.process.stop(Duration::from_secs(60)).expect("stopping");
    }
}

fn tidemark(properties: &str, arguments: &str, input: &str) -> Output {
    run(
        Command::new(binary()).args(arguments.split(' ')).args(["--command-config", properties]),
        input.as_bytes(),
    )
}

fn succeeds(properties: &str, arguments: &str, input: &str) -> String {
    tidemark(properties, arguments, input).expect(arguments).text()
}

fn fails(properties: &str, arguments: &str, expected: &str) {
    let started = Instant::now();
    let output = tidemark(properties, arguments, "line\n");
    println!("{arguments}: {}", output.stderr.trim_end());
    assert!(!output.success && output.stderr.contains(expected), "{arguments}: {output:?}");
    assert!(started.elapsed() < PROMPTLY, "{arguments} took {:?}", started.elapsed());
}

/// Waits until every broker has applied the changes that precede this call.
fn wait_for_brokers(cluster: &SecureCluster, listing: &str, expected: &str) {
    for broker in cluster.brokers.split(',') {
        let listed = || succeeds(&cluster.admin, &format!("{listing} -b {broker}"), "");
        wait_until("a broker applies the change", || listed() == expected);
    }
}

/// Creates `alice`, who may write and read the topics `orders*`. Returns her properties.
fn admin_sets_up_a_user(cluster: &SecureCluster) -> String {
    let admin = &cluster.admin;
    succeeds(admin, "topics create orders", "");
    succeeds(admin, "topics create payroll", "");
    let created = succeeds(admin, "users create alice", "");
    let password = created.strip_prefix("created user alice\npassword: ").expect(&created).trim();
    fails(admin, "users create alice", "already exists");
    succeeds(
        admin,
        "acls add alice --producer --consumer --topic orders --group shop --transactional-id shop --prefixed",
        "",
    );
    let acls = succeeds(admin, "acls list alice", "");
    assert_eq!(acls.lines().count(), 7, "{acls}");
    assert_eq!(
        succeeds(admin, "acls list --group shop-1", ""),
        "ALLOW User:alice from * READ on GROUP:PREFIXED:shop\n"
    );
    wait_for_brokers(cluster, "acls", &acls);
    cluster.properties("alice", password)
}

fn user_can_do_only_what_acls_allow(alice: &str) {
    succeeds(alice, "produce orders", "one\n");
    succeeds(alice, "produce orders --transactional-id shop-import", "two\n");
    assert_eq!(
        succeeds(alice, "consume orders --from-beginning --group shop --max-messages 2", ""),
        "one\ntwo\n"
    );
    assert_eq!(succeeds(alice, "topics", ""), "orders\n");
    fails(alice, "produce payroll", "TopicAuthorizationFailed");
    fails(alice, "consume payroll", "TopicAuthorizationFailed");
    fails(alice, "consume orders --group other", "GroupAuthorizationFailed");
    fails(alice, "produce orders --transactional-id other", "TransactionalIdAuthorizationFailed");
    fails(alice, "users create mallory", "ClusterAuthorizationFailed");
    fails(alice, "acls add alice --operation all --cluster", "ClusterAuthorizationFailed");
    fails(alice, "status", "ClusterAuthorizationFailed");
}

fn denials_name_the_missing_right(cluster: &SecureCluster, alice: &str) {
    fails(alice, "doctor", "needs Describe on the cluster");
    fails(alice, "clients top", "needs Describe on the cluster");
    fails(alice, "clients subscriptions", "needs DescribeConfigs on the cluster");
    fails(alice, "topics copy payroll orders-copy", "needs Read on it");
    fails(alice, "topics copy orders payroll", "needs Write and Read on it");
    fails(alice, "topics copy orders orders-copy", "needs Read on that group");

    // AlterConfigs implies DescribeConfigs, unless an ACL denies it.
    let admin = &cluster.admin;
    succeeds(admin, "acls add alice --operation alter-configs --topic orders --cluster", "");
    succeeds(admin, "acls add alice --deny --operation describe-configs --topic orders", "");
    wait_for_brokers(cluster, "acls", &succeeds(admin, "acls", ""));
    let preview = |change: &str| succeeds(alice, &format!("configs {change} --dry-run --output json"), "");
    for change in ["set --topic orders retention.ms=1", "delete --topic orders retention.ms"] {
        assert!(preview(change).contains("could not be counted"), "{change}");
    }
    assert!(preview("set --broker-defaults log.retention.ms=1").contains("whose configs could not be read"));
    assert!(!preview("set --topic orders segment.ms=1h").contains("records"));
    fails(alice, "configs set --topic payroll retention.ms=1", "TopicAuthorizationFailed");
    succeeds(admin, "acls remove alice --operation alter-configs --topic orders --cluster", "");
}

fn schemas_use_the_same_login_and_acls(cluster: &SecureCluster, alice: &str) {
    let schema = cluster
        .write("order.avsc", r#"{"type":"record","name":"Order","fields":[{"name":"id","type":"int"}]}"#);
    succeeds(alice, &format!("schemas register orders-csv-value {schema}"), "");
    fails(alice, &format!("schemas register payroll-value {schema}"), "denied");
    succeeds(alice, "produce orders-csv --format csv", "id\n1\n");
    assert_eq!(succeeds(alice, "consume orders-csv --format json --from-beginning -e", ""), "{\"id\":1}\n");
    fails(&cluster.properties("alice", "guess"), "schemas", "rejected the login");

    // A registry at a URL gets only its own properties.
    let url = format!("https://{}", cluster.brokers.split(',').next().expect("a broker"));
    let ca = cluster.dir.join("tidemark-cluster/security/ca.pem").display().to_string();
    let admin = cluster.security_file("admin.properties");
    let trusting = format!("{admin}schema.registry.url={url}\nschema.registry.ssl.ca.location={ca}\n");
    fails(&cluster.write("registry", &trusting), "schemas", "requires a login");
    let login = format!("{trusting}basic.auth.user.info=admin:{}", cluster.security_file("admin.password"));
    assert_eq!(succeeds(&cluster.write("registry", &login), "schemas", ""), "orders-csv-value\n");
}

fn mistakes_are_named(cluster: &SecureCluster) {
    let wrong = cluster.properties("alice", "guess");
    for command in ["topics", "status", "produce orders", "consume orders --group shop"] {
        fails(&wrong, command, "the SCRAM-SHA-512 login failed");
    }
    let admin = cluster.security_file("admin.properties");
    let with = |line: &str| cluster.write("changed", &format!("{admin}{line}\n"));
    fails(&with("security.protocol=PLAINTEXT"), "topics", "the listener uses TLS");
    fails(&with("security.protocol=SSL"), "topics", "requires a SASL login");
    fails(&with("sasl.mechanism=PLAIN"), "topics", "does not accept PLAIN");
    fails(&with("ssl.truststore.location=missing.pem"), "topics", "missing.pem");
}

fn admin_revokes_access(cluster: &SecureCluster, alice: &str) {
    let admin = &cluster.admin;
    let before = succeeds(admin, "acls", "");
    succeeds(admin, "acls add alice --deny --producer --consumer --topic orders", "");
    wait_for_brokers(cluster, "acls", &succeeds(admin, "acls", ""));
    fails(alice, "produce orders", "AuthorizationFailed");
    fails(alice, "consume orders --from-beginning", "TopicAuthorizationFailed");
    assert_eq!(
        succeeds(admin, "acls remove alice --deny --producer --consumer --topic orders", "").lines().count(),
        3
    );
    assert_eq!(succeeds(admin, "acls", ""), before);
    succeeds(admin, "users update alice --password-stdin --mechanism SCRAM-SHA-512", "replaced\n");
    let users = succeeds(admin, "users", "");
    assert!(users.contains("\nalice\tSCRAM-SHA-512 (4096 iterations)\n"), "{users}");
    wait_for_brokers(cluster, "users", &users);
    fails(alice, "topics", "login failed");
}

/// Only the active controller logs a change, and only one that it has made.
fn changes_are_audited(cluster: &SecureCluster) {
    let count = |event: &str, change: &str| {
        let start = format!("{event} principal=\"User:admin\" address=127.0.0.1 ");
        cluster.process.output().lines().filter(|line| line.contains(&start) && line.contains(change)).count()
    };
    wait_until("the last change is logged", || count("replaced SCRAM credential", "user=\"alice\"") == 1);
    assert_eq!(count("created SCRAM credential", "user=\"alice\" mechanism=SCRAM-SHA-512"), 1);
    let denial =
        r#"DENY acl_principal="User:alice" host="*" operation=READ pattern=LITERAL resource=TOPIC:"orders""#;
    assert_eq!((count("created ACL", denial), count("deleted ACL", denial)), (1, 1));
    assert!(!cluster.process.output().contains("user=\"mallory\" mechanism"));
    for command in [
        "topics create doomed",
        "produce doomed",
        "topics delete-records doomed --all --execute",
        "topics delete doomed",
    ] {
        succeeds(&cluster.admin, command, "line\n");
    }
    wait_until("the deletion is logged", || count("deleted topic", "topic=\"doomed\"") == 1);
    assert!(count("deleted records", "topic=\"doomed\" partition=0 before=1") > 0);
}

fn stock_tools_accept_the_printed_files(cluster: &SecureCluster) {
    if let Some(mut kcat) = kcat(&cluster.brokers, &["-L", "-F", &cluster.printed_after("kcat -L -F ")]) {
        assert!(run(&mut kcat, b"").expect("kcat").text().contains("\"payroll\""));
    }
    if let Some(mut java) = kafka_tools() {
        java.args([
            TOPICS,
            "--list",
            "--bootstrap-server",
            &cluster.brokers,
            "--command-config",
            &cluster.admin,
        ]);
        assert!(run(&mut java, b"").expect("kafka-topics").text().contains("payroll"));
    }
}

fn secrets_stay_private(cluster: &SecureCluster) {
    for file in std::fs::read_dir(cluster.dir.join("tidemark-cluster/security")).expect("the directory") {
        let file = file.expect("a file");
        assert_eq!(file.metadata().expect("metadata").permissions().mode() & 0o777, 0o600, "{file:?}");
    }
    let id = cluster.process.id();
    let nodes = std::fs::read_to_string(format!("/proc/{id}/task/{id}/children")).expect("on Linux");
    let arguments = |node| std::fs::read_to_string(format!("/proc/{node}/cmdline")).expect("a running node");
    let visible = cluster.process.output() + &nodes.split_whitespace().map(arguments).collect::<String>();
    assert!(visible.contains("--supervised"));
    let (admin, jaas) = (cluster.security_file("admin.password"), cluster.security_file("node-jaas.conf"));
    for password in [admin.trim(), jaas.split('"').nth(3).expect("the nodes' password")] {
        assert!(!visible.contains(password));
    }
}

#[test]
fn serial_new_user_secures_a_cluster_and_restarts_it() {
    let _lock = crate::serial::lock();
    let dir = directory();
    let cluster = SecureCluster::start(dir.path());
    let alice = admin_sets_up_a_user(&cluster);
    user_can_do_only_what_acls_allow(&alice);
    schemas_use_the_same_login_and_acls(&cluster, &alice);
    mistakes_are_named(&cluster);
    denials_name_the_missing_right(&cluster, &alice);
    admin_revokes_access(&cluster, &alice);
    changes_are_audited(&cluster);
    stock_tools_accept_the_printed_files(&cluster);
    secrets_stay_private(&cluster);
    let kept = |cluster: &SecureCluster| ["ca.pem", "admin.password"].map(|name| cluster.security_file(name));
    let before = kept(&cluster);
    cluster.stop();

    let open = run(Command::new(binary()).args(["local", "--port", "0"]).current_dir(dir.path()), b"");
    assert!(!open.success && open.stderr.contains("pass --secure"), "{open:?}");

    let cluster = SecureCluster::start(dir.path());
    assert_eq!(kept(&cluster), before);
    let alice = cluster.properties("alice", "replaced");
    assert_eq!(succeeds(&alice, "consume orders --from-beginning --max-messages 2", ""), "one\ntwo\n");
    wait_until("all replicas are in sync", || tidemark(&cluster.admin, "status", "").success);
    assert_eq!(succeeds(&cluster.admin, "users delete alice", ""), "deleted user alice\n");
    fails(&cluster.admin, "users delete alice", "does not exist");
    run(Command::new(binary()).args(["local", "add"]).current_dir(dir.path()), b"").expect("adding a broker");
    wait_until("the added broker is healthy", || {
        let status = tidemark(&cluster.admin, "status", "");
        status.success && status.text().contains("\n4  ")
    });
    cluster.stop();
}
