//! Scores a small program that has the simulator's commands `hunt --save-runs` and `worker`.

use super::*;
use std::process::Command;

const LIBRARY: &str = "
pub fn read(size: u64, log: &mut Vec<u64>) -> u64 {
    let late: u64;
    late = 1;
    if size > 1000 {
        log.clear();
    }
    log.reserve(100);
    log.push(size);
    size.min(8) * late
}
";

/// A run's input is a size. Its hash is the length of the log, and it fails if it reads too much.
const MAIN: &str = r##"
use std::io::Read;
fn main() {
    let args: Vec<String> = std::env::args().collect();
    if args[1] == "worker" {
        let (mut input, mut log) = (String::new(), Vec::new());
        std::io::stdin().read_to_string(&mut input).unwrap();
        let read = small::read(input.trim().parse().unwrap(), &mut log);
        let violations = if read > 8 { r#"{"checker": "limit"}"# } else { "" };
        println!(r#"{{"name": "a", "hash": "{}", "violations": [{violations}]}}"#, log.len());
        return;
    }
    let option = |name| std::path::Path::new(&args[args.iter().position(|it| it == name).unwrap() + 1]);
    for size in ["3", "9"] {
        let run = option("--save-runs").join(size);
        std::fs::create_dir_all(&run).unwrap();
        std::fs::write(run.join("input.json"), size).unwrap();
        let input = std::fs::File::open(run.join("input.json")).unwrap();
        let worker = std::process::Command::new(&args[0]).arg("worker").current_dir(&run).stdin(input).output();
        std::fs::write(run.join("result.json"), worker.unwrap().stdout).unwrap();
    }
    std::fs::write(option("--keep").join("details.txt"), "").unwrap();
}
"##;

fn project(root: &Path) {
    let write = |path: &str, text: &str| std::fs::write(root.join(path), text).unwrap();
    let git = |words: &str| {
        let identity = ["-c", "user.name=a", "-c", "user.email=a@example.com"];
        assert!(
            Command::new("git")
                .args(identity)
                .args(words.split(' '))
                .current_dir(root)
                .status()
                .unwrap()
                .success()
        );
    };
    std::fs::create_dir_all(root.join("broker/small/src")).unwrap();
    write("Cargo.toml", "[workspace]\nmembers = ['broker/small']\nresolver = '3'\n");
    write("broker/small/Cargo.toml", "[package]\nname = 'small'\nedition = '2024'\n");
    write("broker/small/src/main.rs", MAIN);
    write("broker/small/src/lib.rs", &LIBRARY.replace("size.min(8)", "size"));
    ["init --quiet", "add .", "commit --quiet --message old"].into_iter().for_each(git);
    write("broker/small/src/lib.rs", LIBRARY);
}

#[test]
fn each_mutant_gets_the_class_that_names_its_remedy() {
    let folder = tempfile::tempdir().unwrap();
    let (root, output) = (folder.path().join("project"), folder.path().join("output"));
    project(&root);
    let sample = Sample::draw(&root, &["broker/small/src/lib.rs"], "HEAD", 10, 1).unwrap();
    let build = SharedBuild::new(&root, &folder.path().join("copy"), &["build", "--offline"]).unwrap();
    let left_out = build::build(&build, &root, &sample).unwrap();
    assert_eq!(left_out, BTreeSet::from([0]), "without `late = 1`, the variable is not initialized");

    let binary = build.target().join("debug/small");
    let classes =
        classify(&sample, &left_out, &hunt(&binary, &output, 1, 1, 1).unwrap(), &binary, 2).unwrap();
    let lines = classes.iter().map(|(number, class)| score::line(&sample, *number, class));
    let lines = lines.map(|line| line.replace("broker/small/src/", "").replace(output.to_str().unwrap(), ""));
    let expected = [
        "1 lib.rs:5 `size > 1000` is also true for equal values: same value",
        "2 lib.rs:6 `log.clear();` is skipped: unreached",
        "3 lib.rs:8 `log.reserve(100);` is skipped: same hash",
        "4 lib.rs:9 `log.push(size);` is skipped: SURVIVED /runs/3",
        "5 lib.rs:10 `size.min(8)` ignores its last argument: detected by limit in /runs/9",
    ];
    assert_eq!(Vec::from_iter(lines), expected);
    let table = score::table(&sample, &classes);
    assert!(table.contains("| new lines | 0 | 0 | 0 | 0 | 1 | 100 % | 100 % |\n"), "{table}");
    assert!(table.ends_with("| all | 1 | 1 | 1 | 1 | 1 | 60 % | 50 % |\n"), "{table}");
}
