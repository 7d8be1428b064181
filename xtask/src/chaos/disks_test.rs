//! Tests the command line that the script gets.

use super::*;

#[test]
fn options_of_a_replay_reach_the_script() {
    let replay = "--seed 7 --file-system xfs --shards 64 --nodes 3 --rate 256 --fault frozen,power-cut";
    let words: Vec<String> = replay.split(' ').map(str::to_string).collect();
    let options: Options = arguments::parse(&words).expect("valid options");
    let command = options.command(Path::new("broker"), Path::new("kept"));
    let passed: Vec<_> = command.get_args().map(|word| word.to_string_lossy()).collect();
    for option in words.chunks(2) {
        assert!(passed.windows(2).any(|pair| pair == option), "{option:?} is not in {passed:?}");
    }
}
