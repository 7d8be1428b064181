//! Formats the notices: a list of the libraries, and then each distinct text once.

use super::crates::Crate;
use super::{accepted, policy};
use crate::Outcome;

/// The name of the copy of the toolchain's notices.
pub(super) const STANDARD_LIBRARY_FILE: &str = "rust-standard-library.html";

const INTRODUCTION: &str = "\
Third-party notices

The programs tidemark and tidemark-sim contain the libraries below. The numbered texts follow the list.

The libraries are unmodified. The source code of each is available under its licence, including MPL-2.0,
at the address after \"Source\". `cargo info NAME@VERSION` downloads the source code of the exact version
into cargo's cache.
";

struct Notices<'a> {
    list: String,
    texts: Vec<&'a str>,
}

pub(super) fn render(crates: &[Crate]) -> Result<String, String> {
    let mut notices =
        Notices { list: format!("{INTRODUCTION}\nThe Rust standard library\n"), texts: Vec::new() };
    notices.add_field("Licence", policy::STANDARD_LIBRARY);
    notices.add_field("Authors and dependencies", STANDARD_LIBRARY_FILE);
    notices.add_standard_texts(policy::STANDARD_LIBRARY)?;
    crates.iter().try_for_each(|it| notices.add_crate(it))?;
    let Notices { mut list, texts } = notices;
    list.extend(
        texts.iter().zip(1..).map(|(text, number)| format!("\n======== Text {number} ========\n\n{text}\n")),
    );
    Ok(list)
}

impl<'a> Notices<'a> {
    fn add_crate(&mut self, it: &'a Crate) -> Outcome {
        self.list += &format!("\n{} {}\n", it.name, it.version);
        self.add_field("Licence", &it.licence);
        if let Some(repository) = &it.repository {
            self.add_field("Source", repository);
        }
        for (path, text) in &it.files {
            self.add_text(path, text);
        }
        if !it.has_licence_file() {
            let authors = if it.authors.is_empty() {
                format!("the authors of {}", it.name)
            } else {
                it.authors.join(", ")
            };
            self.add_field("Published without a licence file by", &authors);
            self.add_standard_texts(&it.licence)?;
        }
        if let Some(bundled) = policy::bundled_in(&it.name) {
            self.add_field("Contains", &format!("{}, under {}", bundled.what, bundled.licence));
            if let Some(copyright) = bundled.copyright {
                self.add_field("Notice for that part", copyright);
                self.add_standard_texts(bundled.licence)?;
            }
        }
        Ok(())
    }

    fn add_standard_texts(&mut self, expression: &str) -> Outcome {
        for licence in accepted(expression)? {
            self.add_text(&format!("Standard text of {}", licence.name), licence.text());
        }
        Ok(())
    }

    fn add_text(&mut self, label: &str, text: &'a str) {
        let text = text.trim_end();
        let index = self.texts.iter().position(|known| *known == text).unwrap_or(self.texts.len());
        if index == self.texts.len() {
            self.texts.push(text);
        }
        self.add_field(label, &format!("text {}", index + 1));
    }

    fn add_field(&mut self, label: &str, value: &str) {
        self.list += &format!("  {label}: {value}\n");
    }
}
