//! Metrics for the transactional ids that this broker coordinates.

use super::prometheus::MetricType::{Counter, Gauge};
use super::prometheus::MetricsWriter;
use crate::context::Context;
use crate::transactions::{TransactionRequest, TransactionResponse};
use coordinator::transaction::Summary;

pub(super) async fn write(text: &mut MetricsWriter, context: &Context) {
    let mut sum = Summary::default();
    for pending in context.transactions.broadcast(&TransactionRequest::Summary).await {
        // Skip coordinators that have stopped or are still loading.
        if let Ok(TransactionResponse::Summary(summary)) = pending.response().await {
            sum.ids += summary.ids;
            sum.ongoing += summary.ongoing;
            sum.completing += summary.completing;
            sum.oldest_ms = sum.oldest_ms.max(summary.oldest_ms);
        }
    }
    let stats = context.transactions.stats();
    text.single(
        "tidemark_transactional_ids",
        Gauge,
        "Transactional ids that this broker coordinates.",
        sum.ids,
    );
    text.single("tidemark_transactions_open", Gauge, "Transactions that are not decided yet.", sum.ongoing);
    let help = "Decided transactions whose markers are being written.";
    text.single("tidemark_transactions_completing", Gauge, help, sum.completing);
    let help = "Age of the oldest open or completing transaction.";
    text.single("tidemark_transaction_oldest_seconds", Gauge, help, sum.oldest_ms as f64 / 1000.0);
    let help = "Transactions that completed with a commit.";
    text.single("tidemark_transactions_committed_total", Counter, help, stats.committed.get());
    let help = "Transactions that completed with an abort.";
    text.single("tidemark_transactions_aborted_total", Counter, help, stats.aborted.get());
    let help = "Transactions that the coordinator aborted at their timeout.";
    text.single("tidemark_transactions_timed_out_total", Counter, help, stats.timed_out.total());
    let help = "Failed attempts to write a marker to a partition.";
    text.single("tidemark_transaction_marker_retries_total", Counter, help, stats.marker_retries.total());
    let help = "Bytes of transactional ids and their partitions that the coordinators hold.";
    text.single("tidemark_transaction_metadata_bytes", Gauge, help, stats.metadata_bytes());
    let help = "Requests rejected because of a limit on transaction metadata.";
    text.single("tidemark_transaction_metadata_rejections_total", Counter, help, stats.rejections.total());
}
