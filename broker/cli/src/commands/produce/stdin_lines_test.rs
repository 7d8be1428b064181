//! Tests line splitting, the memory budget, and the count of unsent lines after a signal.

use super::*;
use std::time::Duration;

/// The lines of `input`, read in pieces of `piece` bytes. A line over 8 bytes is shown by its length.
fn split(input: &[u8], keep_bytes: bool, piece: usize) -> io::Result<Vec<String>> {
    let mut reader = Reader::new(
        io::BufReader::with_capacity(piece, input),
        Format { keep_bytes, bytes_max: 8, needs_line_end: false },
    );
    let shown = |line: Line| match line {
        Ok(bytes) => String::from_utf8_lossy(&bytes).into_owned(),
        Err(length) => format!("{length} bytes"),
    };
    let groups: io::Result<Vec<_>> = std::iter::from_fn(|| reader.next_group(3).transpose()).collect();
    Ok(groups?.into_iter().flatten().map(shown).collect())
}

#[track_caller]
fn assert_lines(input: &str, keep_bytes: bool, expected: &[&str]) {
    for piece in [1, 2, 3, 64] {
        assert_eq!(split(input.as_bytes(), keep_bytes, piece).unwrap(), expected, "pieces of {piece}");
    }
}

#[test]
fn lf_crlf_and_cr_each_end_a_line() {
    assert_lines("", false, &[]);
    assert_lines("a\n\nabc", false, &["a", "", "abc"]);
    assert_lines("a\r\nb\rc\n\r\r\n\n", false, &["a", "b", "c", "", "", ""]);
}

#[test]
fn a_byte_order_mark_is_dropped_only_at_the_start() {
    assert_lines("\u{feff}a\n\u{feff}b", false, &["a", "\u{feff}b"]);
    assert_lines("\u{feff}", false, &[]);
}

#[test]
fn keep_bytes_ends_lines_at_lf_and_changes_nothing() {
    assert_lines("\u{feff}a\r\nb\rc\n", true, &["\u{feff}a\r", "b\rc"]);
    assert_lines("k\0,\0v\0\n", true, &["k\0,\0v\0"]);
}

#[test]
fn utf16_input_is_rejected_by_name() {
    for (input, name) in [(&b"\xff\xfek\0\n\0"[..], "UTF-16LE"), (b"\xfe\xff\0k\0,\0v\0\n", "UTF-16BE")] {
        assert!(split(input, false, 64).unwrap_err().to_string().contains(name), "{name}");
    }
}

#[test]
fn a_line_over_the_limit_is_measured_and_the_next_one_is_read() {
    assert_lines(
        "12345678\r\n123456789\r\nnext\n1234567890",
        false,
        &["12345678", "9 bytes", "next", "10 bytes"],
    );
}

#[test]
fn oversized_reservation_waits_until_the_budget_is_unused() {
    let budget = Arc::new(MemoryBudget::new(10));
    let (first, second) = (MemoryBudget::reserve(&budget, 6), MemoryBudget::reserve(&budget, 4));
    let (sender, receiver) = std::sync::mpsc::channel();
    let waiting = budget.clone();
    let third = std::thread::spawn(move || {
        let reservation = MemoryBudget::reserve(&waiting, 20);
        sender.send(()).expect("the test is receiving");
        drop(reservation);
    });
    drop(first);
    assert!(receiver.recv_timeout(Duration::from_millis(50)).is_err(), "another reservation is still held");
    drop(second);
    receiver
        .recv_timeout(Duration::from_secs(60))
        .expect("an oversized reservation succeeds once the budget is unused");
    third.join().expect("the thread got its reservation");
    assert_eq!(*budget.reserved.lock().unwrap(), 0);
}

#[test]
fn a_group_does_not_wait_for_more_input() {
    let reads = b"a\r\nb\r\n".chain(&b"c\nd\ne\nf\ng"[..]).chain(&b"h\n"[..]);
    let format = Format { keep_bytes: false, bytes_max: 8, needs_line_end: false };
    let mut reader = Reader::new(BufReader::new(reads), format);
    let sizes: Vec<_> = std::iter::from_fn(|| reader.next_group(3).unwrap()).map(|it| it.len()).collect();
    assert_eq!(sizes, [2, 3, 1, 1]);
}

#[test]
fn a_line_that_is_partly_read_counts_as_not_sent() {
    let format = Format { keep_bytes: false, bytes_max: 8, needs_line_end: true };
    let mut reader = Reader::new(BufReader::with_capacity(2, &b"1\r\n\n333\n44"[..]), format);
    while reader.next_group(3).is_ok() {}
    let lines = Lines::start(reader.begun, std::iter::empty());
    let message = lines.unsent_message(3).expect("two lines");
    assert_eq!(message, "stopped before line 3: at least 2 lines were read but not sent");
    assert_eq!(lines.unsent_message(5), None);
}
