//! Properties of writing and reading an input log.

use super::*;
use proptest::collection::vec;
use proptest::prelude::*;

fn ticks() -> impl Strategy<Value = Vec<Vec<Input>>> {
    let input = prop_oneof![
        any::<(u32, Vec<u8>)>()
            .prop_map(|(connection, bytes)| Input::Data { connection, bytes: bytes.into() }),
        any::<u32>().prop_map(Input::Closed),
        "[\n\"a-zé]*".prop_map(|why| Input::Step(Step::Finish(Some(why)))),
    ];
    vec(vec(input, 0..3), 0..12)
}

fn written(ticks: &[Vec<Input>]) -> Vec<u8> {
    let mut writer = Writer::new(Vec::new(), &Setup::default()).unwrap();
    ticks.iter().for_each(|inputs| writer.tick(inputs).unwrap());
    writer.finish("hash").unwrap();
    writer.file
}

fn replayed(log: &[u8], ticks: usize) -> Vec<Vec<Input>> {
    let mut replay = Replay::new(Reader::new(log).unwrap().1);
    (0..ticks).map(|_| replay.tick(0)).collect()
}

proptest! {
    #[test]
    fn each_input_returns_at_its_tick(ticks in ticks()) {
        prop_assert_eq!(replayed(&written(&ticks), ticks.len()), ticks);
    }

    #[test]
    fn a_truncated_log_has_no_hash(ticks in ticks(), length: prop::sample::Index) {
        let log = written(&ticks);
        let hash = |log: &[u8]| {
            let (_, mut reader) = Reader::new(log).ok()?;
            while reader.input().ok()?.is_some() {}
            reader.hash
        };
        prop_assert_eq!(hash(&log), Some("hash".into()));
        prop_assert_eq!(hash(&log[..length.index(log.len() - 1)]), None);
    }
}

#[test]
fn a_replay_passes_long_idle_times_and_ends_after_the_log() {
    let gap = GAP_TICKS_MAX as usize;
    let mut ticks = vec![Vec::new(); 2 * gap + 5];
    ticks.push(vec![Input::Closed(1)]);
    let replayed = replayed(&written(&ticks), ticks.len() + gap + 1);
    assert!(replayed.starts_with(&ticks));
    assert_eq!(replayed[ticks.len()..].concat(), [Input::Step(Step::Finish(None))]);
}

#[test]
fn a_log_of_release_0_2_is_read() {
    let setup = r#"{"tidemark_inputs":{"format":1,"setup":{"seed":3,"faults":[],"topics":{"t":1},"configs":{},
        "disk_mb":512,"checks_invariants":false,"has_command":true,
        "ports":{"brokers":[1,2,3],"registry":4,"control":5},"wall_ms":1}}}"#;
    let tick = r#"{"tick":{"number":1,"input":{"accepted":[1,{"broker":2}]},"bytes":0}}"#;
    let log = format!("{}\n{tick}\n", setup.replace('\n', ""));
    assert_eq!(replayed(log.as_bytes(), 1), [[Input::Accepted(1, crate::bridge::Service::Broker(2))]]);
}
