//! Metrics for the process's disk I/O. The simulator's runtime does not measure it.

use super::prometheus::{MetricType, MetricsWriter};
use runtime::DiskMetrics;

pub(super) fn write(text: &mut MetricsWriter, disk: &DiskMetrics) {
    let name = "tidemark_fsync_seconds";
    text.family(name, MetricType::Histogram, "Duration of each fsync of a file or a directory.");
    text.histogram(name, &[], &disk.fsyncs, disk.fsync_nanos);
    // They are gauges in Kafka too.
    if let Some(bytes) = disk.read_bytes {
        let help = "Bytes that the process has read from storage devices.";
        text.single("kafka_server_kafkaserver_linux_disk_read_bytes", MetricType::Gauge, help, bytes);
    }
    if let Some(bytes) = disk.write_bytes {
        let help = "Bytes that the process has written for storage devices.";
        text.single("kafka_server_kafkaserver_linux_disk_write_bytes", MetricType::Gauge, help, bytes);
    }
}
