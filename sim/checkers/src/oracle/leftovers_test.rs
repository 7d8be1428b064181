//! Tests of the rules that account for files.

use super::*;

fn set(words: &str) -> BTreeSet<String> {
    words.split_whitespace().map(str::to_owned).collect()
}

#[test]
fn only_unaccounted_paths_are_found() {
    let accounted =
        set("meta.properties .tidemark-boot.tmp tidemark-1-a.journal t-0/ t-0/5.log t-0/5.index \
        t-0/0.log.corrupt t-0/partition.metadata u-0.a-stray/0.log __cluster_metadata-0/9-1.checkpoint");
    let left = set("unknown t-1/ t-1/0.log t-0/0.timeindex t-0/0.log.deleted t-0/5.log.cleaned \
        t-0/9.snapshot.tmp u-0.a-delete/ __cluster_metadata-0/9-1.checkpoint.part");
    assert_eq!(find(&(&accounted | &left), &set("t-0")), left);
}
