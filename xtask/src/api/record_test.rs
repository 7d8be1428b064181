//! Tests the selection of the libraries whose new items are recorded.

use super::*;

#[test]
fn only_the_first_column_lists_packages() {
    let page = "`tidemark-a`\n| package | use |\n| `tidemark-b`, `tidemark-c` | with `tidemark-d` |\n";
    assert_eq!(listed_packages(page), ["tidemark-b", "tidemark-c"]);
}

#[test]
fn library_that_the_manual_does_not_list_is_internal() {
    let libraries = libraries(&cargo::root().canonicalize().unwrap()).unwrap();
    let is_internal = |name| libraries.iter().find(|it| it.package == name).unwrap().is_internal;
    assert_eq!(["tidemark-client", "tidemark-sim"].map(is_internal), [false; 2]);
    assert_eq!(["tidemark-log", "tidemark-sim-cores"].map(is_internal), [true; 2]);
}
