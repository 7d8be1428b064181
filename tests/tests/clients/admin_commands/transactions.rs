//! Tests `tidemark transactions`. The console's browser tests cover hanging transactions.

use super::{Cli, column};
use serde_json::json;
use std::io::Write;
use std::process::Stdio;
use tidemark_tests::{Broker, wait_until};

#[test]
fn open_transaction_is_aborted_only_with_execute() {
    let broker = Broker::start(&[]);
    let cli = Cli(broker.address());
    cli.text("topics create tide");
    cli.produce("tide", 0, 2);
    let mut producer = cli.command("produce tide --transactional-id payments");
    let mut producer =
        producer.stdin(Stdio::piped()).stderr(Stdio::null()).spawn().expect("the producer starts");
    producer.stdin.as_mut().expect("a pipe").write_all(b"uncommitted\n").expect("the producer reads");
    wait_until("the transaction's record", || {
        column(&cli.json("transactions"), "state") == json!(["Ongoing"])
            && cli.json("transactions describe payments")["partitions"]
                == json!([{"topic": "tide", "partition": 0, "start_offset": 2}])
    });
    assert_eq!(cli.json("transactions find-hanging"), json!([]));
    cli.fails(
        "transactions abort --topic tide --partition 0 --start-offset 2 --execute",
        "no hanging transaction",
    );
    assert!(cli.text("transactions abort payments").starts_with("add --execute"));
    assert_eq!(cli.json("transactions describe payments")["state"], "Ongoing");

    assert_eq!(cli.json("transactions abort payments --execute")["executed"], true);
    assert!(!producer.wait().expect("the producer ends").success(), "a fenced producer cannot commit");
    wait_until("the marker", || cli.json("transactions") == json!([]));
    assert_eq!(column(&cli.json("transactions list --all"), "state"), json!(["Empty"]));
    cli.fails("transactions abort payments --execute", "has no ongoing transaction");
    cli.fails("transactions describe refunds", "TransactionalIdNotFound");
}
