//! A mutation fuzzer for the parsers of this crate.

use proptest::prelude::*;
use proptest::sample::{Index, select};
use proptest::test_runner::{Config, TestRunner};

/// Bytes that have a meaning in one of the grammars.
const SYNTAX: &[u8] = b"\0\x01\n\r \"$'()*+,-./09:;<=>?[\\]^{|}";

#[derive(Clone, Debug)]
enum Mutation {
    Insert(Vec<u8>),
    Replace(u8),
    Remove(usize),
    Repeat(usize),
    Truncate,
}

fn mutation() -> impl Strategy<Value = Mutation> {
    let byte = || prop_oneof![4 => select(SYNTAX), 3 => b'A'..=b'z', 1 => any::<u8>()];
    prop_oneof![
        4 => byte().prop_map(|byte| Mutation::Insert(vec![byte])),
        1 => any::<char>().prop_map(|character| Mutation::Insert(character.to_string().into_bytes())),
        4 => byte().prop_map(Mutation::Replace),
        3 => (1..8usize).prop_map(Mutation::Remove),
        2 => (1..40usize).prop_map(Mutation::Repeat),
        1 => Just(Mutation::Truncate),
    ]
}

fn apply(input: &mut Vec<u8>, position: Index, mutation: Mutation) {
    let (length, at) = (input.len(), position.index(input.len() + 1));
    let next = |count: usize| at..length.min(at + count);
    let (range, bytes) = match mutation {
        Mutation::Insert(bytes) => (next(0), bytes),
        Mutation::Replace(byte) => (next(1), vec![byte]),
        Mutation::Remove(count) => (next(count), Vec::new()),
        Mutation::Repeat(count) => (next(0), input[next(count)].to_vec()),
        Mutation::Truncate => (next(length), Vec::new()),
    };
    input.splice(range, bytes);
}

/// Calls `check` with inputs that are one to four mutations away from one of the `valid` inputs.
pub fn fuzz(valid: &[&str], check: impl Fn(&[u8])) {
    let valid: Vec<String> = valid.iter().map(|input| input.to_string()).collect();
    let mutations = prop::collection::vec((any::<Index>(), mutation()), 1..=4);
    let inputs = (select(valid), mutations).prop_map(|(input, mutations)| {
        let mut input = input.into_bytes();
        mutations.into_iter().for_each(|(position, mutation)| apply(&mut input, position, mutation));
        input
    });
    let cases = Config::default().cases.saturating_mul(8);
    let mut runner = TestRunner::new(Config { cases, failure_persistence: None, ..Config::default() });
    let result = runner.run(&inputs, |input| {
        check(&input);
        Ok(())
    });
    result.unwrap_or_else(|error| panic!("{error}"));
}

/// Like [`fuzz`], for a parser of text.
pub fn fuzz_text(valid: &[&str], check: impl Fn(&str)) {
    fuzz(valid, |input| check(&String::from_utf8_lossy(input)));
}
