//! Keeps a copy of the tree up to date. Only changed files are written, so cargo can rebuild incrementally.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::Command;

/// Makes `to` a copy of what git tracks, or would track, in `from`. The files in `edited` get the given text.
pub(super) fn refresh(from: &Path, to: &Path, edited: &BTreeMap<&str, &str>) -> Result<(), String> {
    let files = files(from)?;
    for file in &files {
        let text = file.to_str().and_then(|file| edited.get(file));
        let wanted = text.map_or_else(|| std::fs::read(from.join(file)), |text| Ok(text.as_bytes().to_vec()));
        let Ok(wanted) = wanted else { continue };
        let target = to.join(file);
        if std::fs::read(&target).is_ok_and(|existing| existing == wanted) {
            continue;
        }
        let folder = target.parent().unwrap_or(to);
        std::fs::create_dir_all(folder)
            .and_then(|()| std::fs::write(&target, wanted))
            .map_err(|error| format!("{}: {error}", target.display()))?;
    }
    remove_others(to, to, &files)
}

/// The files that git tracks or would track, relative to the root.
fn files(root: &Path) -> Result<BTreeSet<PathBuf>, String> {
    let output = Command::new("git")
        .args(["ls-files", "--cached", "--others", "--exclude-standard"])
        .current_dir(root)
        .output()
        .map_err(|error| format!("git: {error}"))?;
    if !output.status.success() {
        return Err(format!("git ls-files: {}", String::from_utf8_lossy(&output.stderr)));
    }
    let listed: BTreeSet<PathBuf> =
        String::from_utf8_lossy(&output.stdout).lines().map(PathBuf::from).collect();
    Ok(listed.into_iter().filter(|file| root.join(file).is_file()).collect())
}

/// Removes files that are no longer in the source tree.
fn remove_others(root: &Path, folder: &Path, files: &BTreeSet<PathBuf>) -> Result<(), String> {
    let entries = std::fs::read_dir(folder).map_err(|error| format!("{}: {error}", folder.display()))?;
    for path in entries.filter_map(|entry| Some(entry.ok()?.path())) {
        if path.is_dir() {
            remove_others(root, &path, files)?;
        } else if path.strip_prefix(root).is_ok_and(|relative| !files.contains(relative)) {
            std::fs::remove_file(&path).map_err(|error| format!("{}: {error}", path.display()))?;
        }
    }
    Ok(())
}
