//! Runs the tools that Apache Kafka's system tests are built from. Each run is one test, and its output
//! decides the result.

use crate::cluster::kafka_version;
use crate::process::ProcessResult;
use crate::suite::{Case, Outcome, Outcomes, Part, Suite};
use std::path::Path;
use std::time::Duration;
use tidemark_tests::kafka_tools;

pub(crate) const SUITE: Suite =
    Suite { name: "kafka-tools", version: "Apache Kafka's kafka-tools 4.4.0", prepare };

/// Timeout per tool.
const LIMIT: Duration = Duration::from_secs(120);

/// A run of a tool.
struct Tool {
    name: &'static str,
    class: &'static str,
    /// The arguments. `BROKERS` is replaced by the broker addresses.
    arguments: &'static str,
    /// Text that a successful run prints.
    success_text: &'static str,
    /// Text that a successful run does not print.
    failure_text: &'static str,
}

/// The order matters: later tools read records that earlier tools wrote.
const TOOLS: &[Tool] = &[
    Tool {
        name: "BrokerApiVersionsCommand",
        class: "BrokerApiVersionsCommand",
        arguments: "--bootstrap-server BROKERS",
        success_text: "Produce(0): ",
        failure_text: " -> ERROR",
    },
    Tool {
        name: "ClientCompatibilityTest",
        class: "ClientCompatibilityTest",
        arguments: "--bootstrap-server BROKERS --topic compatibility --num-cluster-nodes 3 \
                    --offsets-for-times-supported True --cluster-id-supported True --create-topics-supported True \
                    --expect-record-too-large-exception False --describe-acls-supported True \
                    --describe-configs-supported True --idempotent-producer-supported True",
        success_text: "SUCCESS.",
        failure_text: "FAILED",
    },
    Tool {
        name: "VerifiableProducer",
        class: "VerifiableProducer",
        arguments: "--bootstrap-server BROKERS --topic verifiable --max-messages 1000",
        success_text: r#""acked":1000"#,
        failure_text: "producer_send_error",
    },
    Tool {
        name: "VerifiableProducer, acks=1",
        class: "VerifiableProducer",
        arguments: "--bootstrap-server BROKERS --topic verifiable-1 --max-messages 1000 --acks 1",
        success_text: r#""acked":1000"#,
        failure_text: "producer_send_error",
    },
    Tool {
        name: "VerifiableConsumer",
        class: "VerifiableConsumer",
        arguments: "--bootstrap-server BROKERS --topic verifiable --max-messages 1000 --group-id range",
        success_text: r#""maxOffset":999"#,
        failure_text: r#""success":false"#,
    },
    Tool {
        name: "VerifiableConsumer, cooperative and static",
        class: "VerifiableConsumer",
        arguments: "--bootstrap-server BROKERS --topic verifiable --max-messages 1000 --group-id static \
                    --group-instance-id one --assignment-strategy \
                    org.apache.kafka.clients.consumer.CooperativeStickyAssignor",
        success_text: r#""maxOffset":999"#,
        failure_text: r#""success":false"#,
    },
    Tool {
        name: "VerifiableConsumer, group.protocol=consumer",
        class: "VerifiableConsumer",
        arguments: "--bootstrap-server BROKERS --topic verifiable --max-messages 1000 --group-id consumer \
                    --group-protocol consumer",
        success_text: r#""maxOffset":999"#,
        failure_text: r#""success":false"#,
    },
    Tool {
        name: "VerifiableShareConsumer",
        class: "VerifiableShareConsumer",
        arguments: "--bootstrap-server BROKERS --topic verifiable --max-messages 1000 --group-id share \
                    --acknowledgement-mode sync --offset-reset-strategy earliest",
        success_text: "records_consumed",
        failure_text: r#""success":false"#,
    },
    Tool {
        name: "TransactionalMessageCopier",
        class: "TransactionalMessageCopier",
        arguments: "--broker-list BROKERS --input-topic verifiable --input-partition 0 --output-topic copy \
                    --max-messages 1000 --consumer-group copier --transactional-id copier",
        success_text: r#""totalProcessed":1000"#,
        failure_text: "unexpected error",
    },
    Tool {
        name: "ProducerPerformance",
        class: "ProducerPerformance",
        arguments: "--bootstrap-server BROKERS --topic performance --num-records 20000 --record-size 100 \
                    --throughput -1",
        success_text: "20000 records sent",
        failure_text: "Exception",
    },
    Tool {
        name: "ProducerPerformance, in transactions",
        class: "ProducerPerformance",
        arguments: "--bootstrap-server BROKERS --topic transactions --num-records 20000 --record-size 100 \
                    --throughput -1 --transactional-id performance",
        success_text: "20000 records sent",
        failure_text: "Exception",
    },
    Tool {
        name: "ConsumerPerformance",
        class: "ConsumerPerformance",
        arguments: "--bootstrap-server BROKERS --topic performance --num-records 20000 --timeout 30000",
        success_text: "data.consumed.in.nMsg",
        failure_text: "Exiting before",
    },
    Tool {
        name: "ShareConsumerPerformance",
        class: "ShareConsumerPerformance",
        arguments: "--bootstrap-server BROKERS --topic performance --num-records 20000 --timeout 30000 --group share",
        success_text: "data.consumed.in.nMsg",
        failure_text: "Exiting before",
    },
    Tool {
        name: "EndToEndLatency, acks=1",
        class: "EndToEndLatency",
        arguments: "--bootstrap-server BROKERS --topic latency --num-records 500 --producer-acks 1 --record-size 100",
        success_text: "Avg latency",
        failure_text: "Exception",
    },
    Tool {
        name: "EndToEndLatency, acks=all",
        class: "EndToEndLatency",
        arguments: "--bootstrap-server BROKERS --topic latency --num-records 500 --producer-acks all --record-size 100 \
                    --record-key-size 10 --num-headers 2 --record-header-key-size 5 --record-header-size 10",
        success_text: "Avg latency",
        failure_text: "Exception",
    },
    Tool {
        name: "LogCompactionTester",
        class: "LogCompactionTester",
        arguments: "--bootstrap-server BROKERS --messages 20000 --duplicates 10 --percent-deletes 10 --sleep 20",
        success_text: "Data verification is completed",
        failure_text: "validation failed",
    },
];

fn prepare(_: &Path) -> Result<Vec<Part>, String> {
    kafka_tools().ok_or("the JDK or Maven is missing")?;
    assert!(
        SUITE.version.ends_with(&kafka_version()),
        "the suite version differs from that in tests/kafka-tools"
    );
    let cases = TOOLS.iter().map(case).collect();
    Ok(vec![Part { nodes: 3, settings: &["default.replication.factor=3"], cases }])
}

fn case(tool: &'static Tool) -> Case {
    Case {
        name: tool.name.to_string(),
        command: Box::new(move |cluster| {
            let mut java = kafka_tools().expect("checked in prepare");
            java.arg(format!("org.apache.kafka.tools.{}", tool.class));
            java.args(tool.arguments.replace("BROKERS", &cluster.bootstrap()).split(' '));
            java
        }),
        timeout: LIMIT,
        parse: Box::new(move |ended| Outcomes::from([(tool.name.to_string(), outcome(tool, ended))])),
    }
}

fn outcome(tool: &Tool, ended: &ProcessResult) -> Outcome {
    let output_matches =
        ended.output.contains(tool.success_text) && !ended.output.contains(tool.failure_text);
    if ended.success && output_matches { Outcome::Passed } else { Outcome::Failed }
}
