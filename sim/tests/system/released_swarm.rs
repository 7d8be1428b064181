//! Checks that the swarm's feature files of each release in `tests/released` still parse.
//!
//! `interfaces.py` there checks the other scenario files with the binary, which reads feature files only from
//! `scenarios/swarm`.

use std::path::Path;
use std::process::Command;
use tidemark_sim::scenario::swarm::Swarm;

fn tar(options: &str, archive: &Path, member: &str) -> String {
    let output = Command::new("tar").arg(options).arg(archive).arg(member).output().expect("running tar");
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).expect("UTF-8")
}

#[test]
fn released_feature_files_still_produce_scenarios() {
    let releases = Path::new(env!("CARGO_MANIFEST_DIR")).join("../tests/released").read_dir().unwrap();
    let archives = releases.map(|entry| entry.unwrap().path().join("scenarios.tar.gz"));
    let archives: Vec<_> = archives.filter(|archive| archive.is_file()).collect();
    assert!(!archives.is_empty(), "no release is recorded");
    for archive in archives {
        let names = tar("-tzf", &archive, "swarm");
        let names = names.lines().filter(|name| name.ends_with(".toml"));
        let files: Vec<_> = names.map(|name| (name.to_owned(), tar("-xzOf", &archive, name))).collect();
        let swarm = Swarm::from_files(&files).unwrap_or_else(|why| panic!("{archive:?}: {why}"));
        for seed in 0..100 {
            assert_eq!(swarm.sample(seed).err(), None, "seed {seed} of {archive:?}");
        }
    }
}
