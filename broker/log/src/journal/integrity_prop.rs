//! Compares the search for lost frames with a list of the frames that were written, and tests the manifest's
//! checksum.

use super::*;
use crate::journal::format::{BLOCK, Entry, FileId, FrameCopy};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::Index;

proptest! {
    /// Each file has frames, as their blocks, whether they are valid and the earlier ones that were in flight
    /// at their write. A number of them is in the manifest.
    #[test]
    fn invalid_frame_is_lost_exactly_if_it_is_needed_and_its_fsync_is_proven(
        files in vec((vec((1..4u64, prop::bool::weighted(0.85), 0..4usize), 0..6), any::<Index>()), 1..5),
        first in prop::option::of(0..3u64),
    ) {
        let (mut frames, mut lengths, mut expected) = (BTreeMap::<u64, Coverage>::new(), Vec::new(), None);
        for (file, (written, listed)) in (0..).zip(files) {
            let is_needed = file >= first.unwrap_or(0);
            let listed = first.map_or(0, |_| listed.index(written.len() + 1));
            let start = |frame: usize| written[..frame].iter().map(|(blocks, ..)| blocks * BLOCK).sum::<u64>();
            lengths.extend(is_needed.then(|| start(listed)));
            for (frame, (_, is_valid, overlaps)) in written.iter().enumerate() {
                let is_proven = frame < listed || written[frame..].iter().enumerate().any(|(after, it)| it.1 && after > it.2);
                if *is_valid {
                    let coverage = frames.entry(file).or_default();
                    coverage.frames.push(start(frame)..start(frame + 1));
                    coverage.fsynced = coverage.fsynced.max(start(frame.saturating_sub(*overlaps)));
                } else if is_needed && is_proven && (frame == 0 || written[frame - 1].1) {
                    expected = Some(Location { file, position: start(frame) });
                }
            }
        }
        let manifests = BTreeMap::from_iter(first.map(|first| (0, Manifest { first, lengths, last_frames: Vec::new() })));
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
        let last_frames = vec![FrameCopy { file, position: BLOCK, entries }; lengths.len() % 5];
        let manifest = Manifest { first, lengths, last_frames };
        let mut bytes = manifest.encode().to_vec();
        prop_assert_eq!(Manifest::decode(&bytes), Some(manifest));
        prop_assert_eq!(Manifest::decode(&bytes[..at.index(bytes.len())]), None);
        *at.get_mut(&mut bytes) ^= change;
        prop_assert_eq!(Manifest::decode(&bytes), None);
    }
}

#[test]
fn manifests_of_earlier_releases_are_decoded() {
    let copy =
        FrameCopy { file: FileId { number: 3, salt: 7 }, position: 0, entries: vec![Entry::of_copy(b"x")] };
    let (first, lengths) = (3u64.to_be_bytes(), [BLOCK, 0].map(u64::to_be_bytes).concat());
    let first_version = [&b"TMM1"[..], &first, &lengths].concat();
    let second_version = [&b"TMM2"[..], &first, &2u32.to_be_bytes(), &lengths, &copy.encode()].concat();
    for (body, last_frames) in [(first_version, Vec::new()), (second_version, vec![copy])] {
        let bytes = [&body[..], &records::batch::crc32c(&body).to_be_bytes()].concat();
        assert_eq!(
            Manifest::decode(&bytes),
            Some(Manifest { first: 3, lengths: vec![BLOCK, 0], last_frames })
        );
    }
}
