//! `cargo xtask mutants --plant` and `--unplant`: applies a mutant to the working tree, and removes it.
//!
//! A mutant's replacement may be empty, or occur many times in its file. `plant` therefore saves the file,
//! and `unplant` finds the edit by the text around it. Other changes to the file are kept.

use super::file::Mutant;
use std::path::Path;

/// Applies a mutant under `root`, and saves the original file in the directory `saved`.
pub(super) fn plant(root: &Path, saved: &Path, mutant: &Mutant) -> Result<String, String> {
    let Mutant { id, file, .. } = mutant;
    if let Some(why) = &mutant.not_applicable {
        return Err(format!("{id} has no edit: {why}"));
    }
    let text = read(&root.join(file))?;
    if read(&saved.join(id)).is_ok_and(|original| without(mutant, &original, &text).is_some()) {
        return Err(format!("{id} is already planted in {file}"));
    }
    let mutated = mutant.apply(&text)?;
    std::fs::create_dir_all(saved).map_err(|error| format!("{}: {error}", saved.display()))?;
    write(&saved.join(id), &text)?;
    write(&root.join(file), &mutated)?;
    let line = text.split(&mutant.find).next().unwrap_or_default().matches('\n').count() + 1;
    Ok(format!("planted {id} at {file}:{line}\nremove it with: cargo xtask mutants --unplant {id}"))
}

/// Reverts [`plant`].
pub(super) fn unplant(root: &Path, saved: &Path, mutant: &Mutant) -> Result<String, String> {
    let Mutant { id, file, .. } = mutant;
    let see = format!("see `git diff {file}`");
    let original =
        read(&saved.join(id)).map_err(|_| format!("there is no record that {id} is planted; {see}"))?;
    let text = without(mutant, &original, &read(&root.join(file))?)
        .ok_or_else(|| format!("{id} is no longer planted, or its lines were edited; {see}"))?;
    write(&root.join(file), &text)?;
    std::fs::remove_file(saved.join(id)).map_err(|error| format!("{}: {error}", saved.display()))?;
    Ok(format!("removed {id} from {file}"))
}

/// `text` without the mutant, if it has the mutant. `original` is the file before the mutant was planted.
fn without(mutant: &Mutant, original: &str, text: &str) -> Option<String> {
    let mutated = mutant.apply(original).ok()?;
    if text == mutated {
        return Some(original.to_string());
    }
    let (before, after) = original.split_once(&mutant.find)?;
    // Widen the context until it identifies the edit.
    (1..=original.len()).find_map(|width| {
        let before = &before[before.floor_char_boundary(before.len().saturating_sub(width))..];
        let after = &after[..after.ceil_char_boundary(width)];
        let edited = [before, &mutant.replace, after].concat();
        let identifies = !original.contains(&edited) && mutated.matches(&edited).count() == 1;
        identifies.then(|| {
            let is_planted = text.matches(&edited).count() == 1;
            is_planted.then(|| text.replacen(&edited, &[before, &mutant.find, after].concat(), 1))
        })
    })?
}

fn read(path: &Path) -> Result<String, String> {
    std::fs::read_to_string(path).map_err(|error| format!("{}: {error}", path.display()))
}

fn write(path: &Path, text: &str) -> Result<(), String> {
    std::fs::write(path, text).map_err(|error| format!("{}: {error}", path.display()))
}

#[cfg(test)]
#[path = "plant_test.rs"]
mod tests;
