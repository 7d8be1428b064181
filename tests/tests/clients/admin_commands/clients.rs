//! Tests of `clients` with a stock client, and of `doctor`.

use super::{Cli, column, parse};
use tidemark_tests::{Broker, directory, python, script};

#[test]
fn load_and_telemetry_of_stock_clients_are_shown() {
    let Some(python) = python() else { return };
    let broker = Broker::start(&[]);
    let binary = tidemark_tests::binary().display().to_string();
    script(&python, "client_load_checks.py", &[&binary, &broker.address()]).expect("client_load_checks.py");
}

#[test]
fn doctor_names_the_problems_of_one_node_and_its_bundle_has_no_secret() {
    let secrets = ["tidemark.connect.url=http://ann:secret-1@127.0.0.1:1", "ssl.keystore.password=secret-2"];
    let (broker, home) = (Broker::start(&secrets), directory());
    let (cli, path) = (Cli(broker.address()), home.path().join("bundle.json"));
    cli.with_input("produce orders", "secret-3\n").expect("produce");
    let checked = cli.with_input(&format!("doctor --output json --bundle {}", path.display()), "");
    let (report, bundle) = (parse(&checked.text()), std::fs::read_to_string(&path).unwrap());
    let findings = column(&report["findings"], "finding").to_string();
    assert!(
        !checked.success && findings.contains("1 of 3 voters") && findings.contains("replicas: orders"),
        "{findings}"
    );
    assert!(report["passed"].to_string().contains("clocks"), "{report}");
    assert!(!bundle.contains("secret-") && parse(&bundle)["topics"][0]["topic"] == "orders", "{bundle}");
    cli.fails(&format!("doctor --bundle {}", path.display()), "exists");
}
