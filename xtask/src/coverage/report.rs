//! Turns the output of `llvm-cov export` into tables and a list of the code that was not executed.
//!
//! A region is a piece of code with its own counter, such as a `match` arm, the right side of `&&` or the
//! error path of `?`. Stable Rust does not count branches. Code counts as executed if any instance of a
//! generic function executed it.

use serde_json::Value;
use std::collections::BTreeMap;
use std::path::Path;

/// The coverage of each file, by its path relative to the root.
pub(super) type Files = BTreeMap<String, FileCoverage>;

#[derive(Default)]
pub(super) struct FileCoverage {
    /// Whether each line that has code was executed.
    lines: BTreeMap<u64, bool>,
    /// Whether each region was executed, by the line and column at which it starts.
    regions: BTreeMap<(u64, u64), bool>,
}

/// Parses the two exports. Only the files under `broker` are kept.
pub(super) fn parse(root: &Path, lcov: &str, json: &str) -> Result<Files, String> {
    let relative = |path: &str| {
        let path = Path::new(path).strip_prefix(root).ok()?;
        path.starts_with("broker").then(|| path.display().to_string())
    };
    let (mut files, mut current) = (Files::new(), None);
    for line in lcov.lines() {
        if let Some(path) = line.strip_prefix("SF:") {
            current = relative(path);
        } else if let Some(path) = &current
            && let Some((number, count)) = line.strip_prefix("DA:").and_then(|rest| rest.split_once(','))
        {
            let number = number.parse().map_err(|_| format!("llvm-cov wrote an invalid line: {line}"))?;
            files.entry(path.clone()).or_default().lines.insert(number, count != "0");
        }
    }
    let json: Value = serde_json::from_str(json).map_err(|error| format!("llvm-cov's JSON: {error}"))?;
    for file in json["data"][0]["files"].as_array().into_iter().flatten() {
        let Some(path) = file["filename"].as_str().and_then(relative) else { continue };
        let regions = &mut files.entry(path).or_default().regions;
        // A segment is [line, column, count, has a count, starts a region, is a gap].
        for segment in file["segments"].as_array().into_iter().flatten() {
            if let (Some(line), Some(column)) = (segment[0].as_u64(), segment[1].as_u64())
                && segment[3] == true
                && segment[4] == true
                && segment[5] == false
            {
                regions.insert((line, column), segment[2] != 0);
            }
        }
    }
    if files.is_empty() { Err("llvm-cov reported no file of the broker".to_string()) } else { Ok(files) }
}

/// A table with a row for each crate, and their total.
pub(super) fn by_crate(files: &Files) -> String {
    let mut crates: BTreeMap<&str, Vec<&FileCoverage>> = BTreeMap::new();
    for (path, file) in files {
        crates.entry(path.split('/').nth(1).unwrap_or(path)).or_default().push(file);
    }
    table("crate", crates.into_iter().chain([("total", files.values().collect())]).collect())
}

/// A table with a row for each file. The files with the most lines that were not executed come first.
pub(super) fn by_file(files: &Files) -> String {
    let mut rows: Vec<_> = files.iter().map(|(path, file)| (path.as_str(), vec![file])).collect();
    rows.sort_by_key(|(_, file)| std::cmp::Reverse(file[0].lines.values().filter(|run| !**run).count()));
    table("file", rows)
}

fn table(title: &str, rows: Vec<(&str, Vec<&FileCoverage>)>) -> String {
    let width = rows.iter().map(|(name, _)| name.len()).max().unwrap_or_default();
    let mut text = format!("{title:<width$}    lines  missed  executed  regions  missed  executed\n");
    for (name, files) in rows {
        let lines = columns(files.iter().flat_map(|file| file.lines.values()));
        let regions = columns(files.iter().flat_map(|file| file.regions.values()));
        text.push_str(&format!("{name:<width$}{lines}{regions}\n"));
    }
    text
}

fn columns<'a>(executed: impl Iterator<Item = &'a bool>) -> String {
    let (total, missed) = executed.fold((0, 0), |(total, missed), run| (total + 1, missed + u32::from(!run)));
    let percent = if total == 0 { 100.0 } else { f64::from(total - missed) * 100.0 / f64::from(total) };
    format!("{total:>9}{missed:>8}{percent:>8.1} %")
}

/// `FILE:FIRST-LAST` for each range of lines that was not executed, and `FILE:LINE:COLUMN` for each such
/// region in a line that was.
pub(super) fn uncovered(files: &Files) -> String {
    let mut text = String::new();
    for (path, file) in files {
        let mut entries = Vec::new();
        let lines: Vec<_> = file.lines.iter().collect();
        for range in lines.chunk_by(|a, b| a.1 == b.1).filter(|range| !range[0].1) {
            let (first, last) = (*range[0].0, *range[range.len() - 1].0);
            entries.push((
                (first, 0),
                if first == last { first.to_string() } else { format!("{first}-{last}") },
            ));
        }
        for (&(line, column), _) in file.regions.iter().filter(|(_, run)| !**run) {
            if file.lines.get(&line) == Some(&true) {
                entries.push(((line, column), format!("{line}:{column} (region)")));
            }
        }
        entries.sort();
        text.extend(entries.into_iter().map(|(_, entry)| format!("{path}:{entry}\n")));
    }
    text
}

#[cfg(test)]
#[path = "report_test.rs"]
mod tests;
