//! Tests which programs a guide has, and which libraries they get.

use super::*;
use serde_json::json;

#[test]
fn guide_has_its_code_blocks_and_linked_examples() {
    let guide = "# Guide\n```toml\na = 1\n```\n```rust\nstart()?;\n```\n[An example](../../a/b.rs), [a page](c.md)\n\
                 ```rust\nfn main() {}\n```\n";
    let read = |path: &str| Ok(if path == GUIDE { guide.to_owned() } else { format!("text of {path}") });
    let fragment = format!("{FRAGMENT_START}start()?;\nOk(())\n}}");
    let expected = [("block-1.rs", &*fragment), ("block-2.rs", "fn main() {}"), ("b.rs", "text of a/b.rs")];
    assert_eq!(programs(read).unwrap(), expected.map(|(name, text)| (name.to_owned(), text.to_owned())));
    assert!(programs(|_| Ok("# Guide".to_owned())).is_err());
}

#[test]
fn programs_can_name_only_the_libraries_of_the_project() {
    let artifact = |name: &str, kind: &str, test: bool, file: &str| json!({ "target": { "name": name, "kind": [kind] }, "profile": { "test": test }, "filenames": [file] });
    let messages = [
        artifact("tidemark_sim", "lib", false, "deps/sim.rlib"),
        artifact("tidemark_sim", "lib", true, "deps/sim-tests"),
        artifact("tidemark_sim", "bin", false, "deps/sim"),
        artifact("tokio", "lib", false, "other/tokio.rlib"),
        json!({ "reason": "build-finished" }),
    ];
    let arguments = library_arguments(&messages.map(|it| it.to_string()).join("\n")).unwrap();
    assert_eq!(arguments, ["--extern=tidemark_sim=deps/sim.rlib", "-Ldependency=deps", "-Ldependency=other"]);
}
