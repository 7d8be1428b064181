//! Downloads Apache Kafka's jars and archives their classes. The tests otherwise do so on first use.

fn main() {
    // Without Java or Maven this prints a notice, or fails if `CI=true`.
    tidemark_tests::kafka_tools();
}
