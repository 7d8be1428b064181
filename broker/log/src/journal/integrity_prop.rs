//! Compares the search for lost frames with a list of the frames that were written, and tests the manifest's
//! checksum.

use super::*;
use crate::journal::format::{BLOCK, Entry, FileId, FrameCopy};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::Index;

proptest! {
    /// Each file has frames, as their blocks and whether they are valid, and a number of them in the
    /// manifest.
    #[test]
    fn invalid_frame_is_lost_exactly_if_it_is_needed_and_its_fsync_is_proven(
        files in vec((vec((1..4u64, prop::bool::weighted(0.85)), 0..6), any::<Index>()), 1..5),
        first in prop::option::of(0..3u64),
    ) {
        let (mut frames, mut lengths, mut expected) = (BTreeMap::<u64, Vec<_>>::new(), Vec::new(), None);
        for (file, (written, listed)) in (0..).zip(files) {
            let is_needed = file >= first.unwrap_or(0);
            let listed = first.map_or(0, |_| listed.index(written.len() + 1));
            let start = |frame: usize| written[..frame].iter().map(|(blocks, _)| blocks * BLOCK).sum::<u64>();
            lengths.extend(is_needed.then(|| start(listed)));
            for (frame, (_, is_valid)) in written.iter().enumerate() {
                let is_proven = frame < listed || written[frame..].iter().any(|(_, is_valid)| *is_valid);
                if *is_valid {
                    frames.entry(file).or_default().push(start(frame)..start(frame + 1));
                } else if is_needed && is_proven && (frame == 0 || written[frame - 1].1) {
                    expected = Some(Location { file, position: start(frame) });
                }
            }
        }
        let manifests = BTreeMap::from_iter(first.map(|first| (0, Manifest { first, lengths, last_frame: None })));
        prop_assert_eq!(Integrity::of(&frames, &manifests).last_lost, expected);
    }

    #[test]
    fn manifest_is_decoded_only_if_it_is_unchanged(
        first in any::<u64>(),
        lengths in vec(any::<u64>(), 0..65),
        at in any::<Index>(),
        change in 1..=u8::MAX,
    ) {
        let (file, entries) = (FileId { number: first, salt: 7 }, vec![Entry::of_copy(b"data"); lengths.len()]);
        let manifest = Manifest { first, lengths, last_frame: Some(FrameCopy { file, position: BLOCK, entries }) };
        let mut bytes = manifest.encode().to_vec();
        prop_assert_eq!(Manifest::decode(&bytes), Some(manifest));
        prop_assert_eq!(Manifest::decode(&bytes[..at.index(bytes.len())]), None);
        *at.get_mut(&mut bytes) ^= change;
        prop_assert_eq!(Manifest::decode(&bytes), None);
    }
}

#[test]
fn manifest_of_an_earlier_release_is_decoded() {
    let body = [&b"TMM1"[..], &3u64.to_be_bytes(), &BLOCK.to_be_bytes(), &0u64.to_be_bytes()].concat();
    let bytes = [&body[..], &records::batch::crc32c(&body).to_be_bytes()].concat();
    assert_eq!(
        Manifest::decode(&bytes),
        Some(Manifest { first: 3, lengths: vec![BLOCK, 0], last_frame: None })
    );
}
