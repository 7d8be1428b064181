//! Tests that every file in `scenarios/` samples valid scenarios, deterministically.

use super::*;

fn files() -> Vec<(String, Distribution)> {
    let dir = concat!(env!("CARGO_MANIFEST_DIR"), "/../../scenarios");
    let mut files: Vec<_> = std::fs::read_dir(dir)
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .filter(|path| path.extension().is_some_and(|e| e == "toml"))
        .collect();
    files.sort();
    files
        .into_iter()
        .map(|path| {
            let name = path.file_stem().unwrap().to_str().unwrap().to_string();
            let text = std::fs::read_to_string(&path).unwrap();
            let distribution = Distribution::from_toml(&text).unwrap_or_else(|e| panic!("{name}: {e}"));
            (name, distribution)
        })
        .collect()
}

#[test]
fn every_distribution_samples_valid_scenarios() {
    for (name, distribution) in files() {
        assert_eq!(distribution.name, name);
        for seed in 0..200 {
            let scenario = distribution.sample(seed);
            assert_eq!(scenario.validate(), Ok(()), "{name} seed {seed}");
            assert_eq!(scenario, distribution.sample(seed));
            assert_eq!(Scenario::from_json(&scenario.to_json()), Ok(scenario));
        }
    }
}

#[test]
fn range_parses_one_or_two_numbers_and_log_sampling_reaches_both_ends() {
    #[derive(Deserialize)]
    struct Two {
        a: Range,
        b: Range,
    }
    let two: Two = toml::from_str("a = 3\nb = [0, 1000]").unwrap();
    assert_eq!((two.a, two.b), (Range(3, 3), Range(0, 1000)));
    let mut stream = Stream::new(1, "range");
    let samples: Vec<u64> = (0..20_000).map(|_| two.b.sample_log(&mut stream)).collect();
    assert!(samples.contains(&0) && samples.contains(&1000) && samples.iter().all(|n| *n <= 1000));
    assert_eq!(two.a.sample_log(&mut stream), 3);
    Range(0, u64::MAX).sample_log(&mut stream);
}

#[test]
fn everywhere_fault_cannot_have_or_be_dependent_fault() {
    let read = |faults: &str| {
        let text = format!("name = \"any\"\nclaim = \"\"\nbrokers = {{ count = 3 }}\n[[faults]]\n{faults}");
        Distribution::from_toml(&text).map(drop)
    };
    let kill = "action = { kill = { down_ms = 1 } }";
    assert_eq!(read(&format!("{kill}\neverywhere = true")), Ok(()));
    for how in ["then", "meanwhile"] {
        assert_eq!(read(&format!("{kill}\n{how} = [{{ {kill}, events = [\"started\"] }}]")), Ok(()));
        let why = read(&format!("{kill}\neverywhere = true\n{how} = [{{ {kill} }}]")).unwrap_err();
        assert!(why.starts_with("fault 0: a fault on every broker"), "{why}");
        let why = read(&format!("{kill}\n{how} = [{{ {kill}, everywhere = true }}]")).unwrap_err();
        assert!(why.ends_with("cannot use `everywhere` or `in_turn`"), "{why}");
        let nested = format!("{kill}\n{how} = [{{ {kill}, {how} = [{{ {kill}, everywhere = true }}] }}]");
        assert!(read(&nested).is_err());
    }
}

#[test]
fn adding_repeaters_does_not_change_other_clients() {
    let clients = |more: &str| {
        let text =
            format!("name = \"any\"\nclaim = \"\"\n[load]\nwriters = [0, 2]\nreaders = [0, 2]\n{more}");
        Distribution::from_toml(&text).unwrap().sample(7).clients
    };
    let mut more = clients("repeaters = 2");
    let count = more.len();
    more.retain(|client| !matches!(client.kind, ClientKind::DuplicateProducer { .. }));
    assert_eq!(more.len(), count - 2);
    assert_eq!(more, clients(""));
}

#[test]
fn value_that_no_run_could_use_is_rejected_with_its_cause() {
    for (line, cause) in [
        ("topics.configs.'cleanup.polcy' = 'compact'", "topics have no config \"cleanup.polcy\""),
        ("topics.configs.'cleanup.policy' = 'compacted'", "cleanup.policy"),
        ("brokers.configs.'num.io.threads' = 'many'", "num.io.threads"),
        ("topics.partitions = [0, 2]", "at least 1"),
        ("brokers.count = 0", "brokers.count"),
        ("duration_s = [5, 2]", "lower number"),
    ] {
        let why = Distribution::from_toml(&format!("name = 'any'\nclaim = ''\n{line}")).unwrap_err();
        assert!(why.contains(cause), "{why}");
    }
}

#[test]
fn brokers_permit_the_sessions_of_members_unless_the_file_sets_the_limit() {
    for (line, expected) in [("", "100"), ("brokers.configs.'group.min.session.timeout.ms' = '400'", "400")] {
        let text = format!("name = 'any'\nclaim = ''\nload.members = 1\n{line}");
        let configs = Distribution::from_toml(&text).unwrap().sample(1).brokers.configs;
        assert_eq!(configs["group.min.session.timeout.ms"], expected);
    }
}
