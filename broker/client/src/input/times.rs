//! The times and durations that users type.

use model::time::Duration;
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

/// The units of a duration, in milliseconds.
const UNITS: [(&str, u64); 6] =
    [("ms", 1), ("s", 1_000), ("m", 60_000), ("h", 3_600_000), ("d", 86_400_000), ("w", 604_800_000)];

/// Accepts milliseconds since the epoch, RFC 3339, a date in UTC, `now`, `-1h30m`, `2h ago` and `+10s`.
pub fn parse_at(text: &str, now: i64) -> Result<i64, String> {
    let text = text.trim();
    let millis = |text: &str| i64::try_from(duration(text).ok()?.as_millis()).ok();
    let relative = || match text.strip_prefix('-').or(text.strip_suffix(" ago")) {
        Some(back) => Some(now.saturating_sub(millis(back)?).max(0)),
        None => now.checked_add(millis(text.strip_prefix('+')?)?),
    };
    if let Some(ms) = (text == "now").then_some(now).or_else(relative).or_else(|| absolute(text)) {
        return Ok(ms);
    }
    Err(match [":00Z", "Z"].iter().find(|rest| absolute(&format!("{text}{rest}")).is_some()) {
        Some(rest) => {
            format!("the time is incomplete: write {text}{rest} for UTC, or an offset instead of Z")
        }
        None => "expected a time from 1970 on, such as 2025-01-31T12:00:00Z, 2025-01-31, -1h30m, now, or \
                 milliseconds since the epoch"
            .to_owned(),
    })
}

/// Parses milliseconds since the epoch, RFC 3339, or a date in UTC.
pub fn absolute(text: &str) -> Option<i64> {
    if text.bytes().all(|byte| byte.is_ascii_digit()) {
        return text.parse().ok();
    }
    let parse = |text: &str| OffsetDateTime::parse(text, &Rfc3339).ok();
    let at = parse(text).or_else(|| parse(&format!("{text}T00:00:00Z")))?;
    i64::try_from(at.unix_timestamp_nanos().div_euclid(1_000_000)).ok().filter(|ms| *ms >= 0)
}

/// Parses a duration such as `500ms`, `10s` or `1h30m`.
pub fn duration(text: &str) -> Result<Duration, String> {
    let sum = || {
        let (mut total, mut rest) = (0_u64, Some(text).filter(|text| !text.is_empty())?);
        while !rest.is_empty() {
            let (number, after) = rest.split_at(rest.find(|c: char| !c.is_ascii_digit())?);
            let (unit, millis) = UNITS.iter().find(|(unit, _)| after.starts_with(unit))?;
            total = total.checked_add(number.parse::<u64>().ok()?.checked_mul(*millis)?)?;
            rest = &after[unit.len()..];
        }
        Some(Duration::from_millis(total))
    };
    sum().ok_or_else(|| "expected a duration such as 500ms, 10s or 1h30m".to_owned())
}

/// The time in RFC 3339 and UTC, or as a number if it is not between the years 1970 and 9999.
pub fn format(ms: i64) -> String {
    let Some(at) = OffsetDateTime::from_unix_timestamp(ms / 1000).ok().filter(|_| ms >= 0) else {
        return ms.to_string();
    };
    let ((year, month, day), (hour, minute, second)) = (at.to_calendar_date(), at.to_hms());
    format!("{year}-{:02}-{day:02}T{hour:02}:{minute:02}:{second:02}.{:03}Z", month as u8, ms % 1000)
}

#[cfg(test)]
#[path = "times_test.rs"]
mod tests;
