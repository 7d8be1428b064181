//! The sizes and rates that users type, and the units in the values of configs.

use super::times;

/// The units of a size, in lower case.
const UNITS: [(&[&str], f64); 9] = [
    (&["", "b"], 1.0),
    (&["k", "kb"], 1e3),
    (&["m", "mb"], 1e6),
    (&["g", "gb"], 1e9),
    (&["t", "tb"], 1e12),
    (&["ki", "kib"], (1_u64 << 10) as f64),
    (&["mi", "mib"], (1_u64 << 20) as f64),
    (&["gi", "gib"], (1_u64 << 30) as f64),
    (&["ti", "tib"], (1_u64 << 40) as f64),
];

/// Parses a size of at least one byte, such as `500`, `50MB` or `1.5 GiB`.
fn bytes(text: &str) -> Option<u64> {
    let text = text.trim().to_ascii_lowercase();
    let (number, unit) = text.split_at(text.find(|c: char| c.is_ascii_alphabetic()).unwrap_or(text.len()));
    let (_, factor) = UNITS.iter().find(|(names, _)| names.contains(&unit))?;
    let bytes = number.trim().parse::<f64>().ok()? * factor;
    (1.0..1e18).contains(&bytes).then(|| bytes.round() as u64)
}

/// Parses bytes per second: a size, which may end with `/s`.
pub fn rate(text: &str) -> Result<u64, String> {
    let text = text.trim();
    bytes(text.strip_suffix("/s").or(text.strip_suffix("/S")).unwrap_or(text))
        .ok_or("expected bytes per second, such as 50000000, 50MB or 48MiB".to_owned())
}

/// Converts a value with a unit to the number that the config `key` takes. The key's name decides the kind of
/// unit. Any other value is returned unchanged, and the broker validates it.
pub fn config_value(key: &str, value: &str) -> String {
    let number = match key {
        _ if !value.ends_with(|c: char| c.is_ascii_alphabetic()) => None,
        _ if key.ends_with(".ms") => times::duration(value).ok().map(|it| it.as_millis().to_string()),
        _ if key.ends_with(".throttled.rate") || key.ends_with(".bytes.per.second") => {
            rate(value).ok().map(|it| it.to_string())
        }
        _ if key.split('.').any(|word| word == "bytes") || key.ends_with(".buffer.size") => {
            bytes(value).map(|it| it.to_string())
        }
        _ => None,
    };
    number.unwrap_or_else(|| value.to_owned())
}

#[cfg(test)]
#[path = "units_test.rs"]
mod tests;
