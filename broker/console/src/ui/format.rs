//! Numbers, sizes and times as people read them.

use std::fmt::Display;
use time::OffsetDateTime;

/// An integer of any type. Templates pass references, often several deep.
pub(crate) trait Integer {
    fn wide(&self) -> i128;
}

macro_rules! integers {
    ($($type:ty),*) => {
        $(impl Integer for $type {
            fn wide(&self) -> i128 {
                *self as i128
            }
        })*
    };
}

integers!(i16, i32, i64, i128, u16, u32, u64, usize);

impl<T: Integer> Integer for &T {
    fn wide(&self) -> i128 {
        T::wide(self)
    }
}

/// `1,234,567`.
pub(crate) fn count(number: impl Integer) -> String {
    let digits = number.wide().unsigned_abs().to_string();
    let mut text = String::from(if number.wide() < 0 { "-" } else { "" });
    for (at, digit) in digits.chars().enumerate() {
        if at > 0 && (digits.len() - at).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

/// `512 B` or `1.5 MiB`.
pub(crate) fn bytes(number: impl Integer) -> String {
    scaled(number.wide() as f64, 1024.0, &[" B", " KiB", " MiB", " GiB", " TiB", " PiB", " EiB"])
}

/// A number with up to three significant digits, and the first of `units` in which it is less than `step`.
pub(crate) fn scaled(mut number: f64, step: f64, units: &[&str]) -> String {
    let mut unit = 0;
    while number.abs().round() >= step && unit + 1 < units.len() {
        (number, unit) = (number / step, unit + 1);
    }
    let factor = [(10.0, 100.0), (100.0, 10.0)].iter().find(|it| number.abs() < it.0).map_or(1.0, |it| it.1);
    format!("{}{}", (number * factor).round() / factor, units[unit])
}

/// A duration in its two largest units: `250 ms`, `1.5 s`, `3 min 20 s` or `7 d`.
pub(crate) fn duration_ms(ms: impl Integer) -> String {
    const UNITS: [(i128, &str); 4] = [(86_400_000, "d"), (3_600_000, "h"), (60_000, "min"), (1000, "s")];
    let ms = ms.wide();
    let Some([(large, large_name), (small, small_name)]) = UNITS.windows(2).find(|pair| ms >= pair[0].0)
    else {
        return scaled(ms as f64, 1000.0, &[" ms", " s"]);
    };
    match ms % large / small {
        0 => format!("{} {large_name}", count(ms / large)),
        rest => format!("{} {large_name} {rest} {small_name}", count(ms / large)),
    }
}

/// Milliseconds since the Unix epoch as `2025-01-31 12:00:00 UTC`. Kafka's "no timestamp" is a dash, and a
/// time after the year 9999 stays a number.
pub(crate) fn time(ms: impl Integer) -> String {
    let Some(at) = date_time(ms.wide()) else {
        return if ms.wide() < 0 { "–".to_owned() } else { ms.wide().to_string() };
    };
    let ((year, month, day), (hour, minute, second)) = (at.to_calendar_date(), at.to_hms());
    format!("{year}-{:02}-{day:02} {hour:02}:{minute:02}:{second:02} UTC", month as u8)
}

pub(crate) fn date_time(ms: i128) -> Option<OffsetDateTime> {
    OffsetDateTime::from_unix_timestamp(i64::try_from(ms).ok().filter(|ms| *ms >= 0)? / 1000).ok()
}

/// `1, 2, 3`.
pub(crate) fn list(items: impl IntoIterator<Item = impl Display>) -> String {
    items.into_iter().map(|item| item.to_string()).collect::<Vec<_>>().join(", ")
}

/// `1 topic` or `2 topics`, for a noun whose plural ends with s.
pub(crate) fn counted(number: impl Integer, noun: &str) -> String {
    format!("{} {noun}{}", count(&number), if number.wide() == 1 { "" } else { "s" })
}
