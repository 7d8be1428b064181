//! Downloads Apache Kafka and its tools ahead of the tests, which otherwise do so on first use.

fn main() {
    // Without Java or Maven this prints a notice, or fails if `CI=true`.
    tidemark_tests::kafka_tools();
}
