//! Applies the `batch_size` of a ShareFetch to the ranges of its response.

use coordinator::share_partition::Acquired;

/// Ends each range of first deliveries at the next record batch once it has `size` offsets, as Kafka does.
/// Both inputs are in the order of their offsets.
pub(super) fn split(
    ranges: Vec<Acquired>,
    base_offsets: impl Iterator<Item = i64>,
    size: i64,
) -> Vec<Acquired> {
    let mut base_offsets = base_offsets.peekable();
    let mut parts = Vec::with_capacity(ranges.len());
    for mut rest in ranges {
        while let Some(base) = base_offsets.next_if(|base| *base <= rest.last) {
            if rest.deliveries == 1 && base - rest.first >= size.max(1) {
                parts.push(Acquired { last: base - 1, ..rest });
                rest.first = base;
            }
        }
        parts.push(rest);
    }
    parts
}

#[cfg(test)]
#[path = "batch_size_test.rs"]
mod tests;
