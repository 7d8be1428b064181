//! Tests `tidemark quotas`.

use super::Cli;
use serde_json::json;
use tidemark_tests::{Broker, wait_until};

#[test]
fn quotas_are_set_listed_and_deleted() {
    let broker = Broker::start(&[]);
    let cli = Cli(broker.address());
    cli.text("quotas set --user alice --client-defaults producer_byte_rate=1024 request_percentage=12.5");
    cli.text("quotas set --ip-defaults connection_creation_rate=1000");
    let alice = |values| json!({"entity": {"user": "alice", "client_id": null}, "values": values});
    let ip = json!({"entity": {"ip": null}, "values": {"connection_creation_rate": 1000.0}});
    let both = alice(json!({"producer_byte_rate": 1024.0, "request_percentage": 12.5}));
    wait_until("the quotas", || cli.json("quotas") == json!([both, ip]));

    cli.text("quotas delete --user alice --client-defaults request_percentage");
    cli.text("quotas delete --ip-defaults");
    wait_until("the rest", || cli.json("quotas") == json!([alice(json!({"producer_byte_rate": 1024.0}))]));

    cli.fails("quotas delete --user alice", "user alice has no such quota");
    cli.fails("quotas set --user alice connection_creation_rate=1", "is not a quota of user alice");
    cli.fails("quotas set --user alice producer_byte_rate=0", "a number above 0");
    cli.fails("quotas set --user alice --ip-defaults producer_byte_rate=1", "cannot be used with");
    cli.fails("quotas set producer_byte_rate=1", "required");
}
