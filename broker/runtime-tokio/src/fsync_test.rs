//! Tests every kind of sync against a writeback failure in the real kernel.
//!
//! The file system is ext4 on a sparse image in a full tmpfs. As on a thin volume whose pool is used up,
//! writes succeed and their writeback fails. The test runs itself again as root, in a private mount
//! namespace.

use crate::tests::directory;
use crate::{Strategy, Threads, TokioDisk, TokioFile};
use bytes::Bytes;
use runtime::{AfterWrite, Disk, File, FileWrite, OpenMode, Runtime};
use std::io::Write;
use std::path::Path;
use std::process::Command;

const TEST: &str = "fsync::tests::failed_writeback_fails_every_overlapping_and_later_sync";
/// Set in the mount namespace, whose process has a temporary working directory.
const IN_NAMESPACE: &str = "TIDEMARK_TEST_IN_NAMESPACE";
/// The first 16 MiB of the image are allocated, and hold all metadata. The file `old` takes their data
/// blocks. So only new data fails, and the file system stays writable. Without `noinit_itable`, ext4 zeroes
/// its inode table after a random delay, which frees space in the pool.
const MOUNT: &str = "mount -t tmpfs -o size=64m none . && cd \"$PWD\" && mkdir fs && truncate -s 120M image \
    && mkfs.ext4 -q -b 4096 -N 2048 -e continue -E nodiscard image && fallocate -l 16M image \
    && mount -o loop,noinit_itable image fs && fallocate -l 100M fs/old \
    && fallocate -p -o 32M -l 68M fs/old && sync -f fs";

#[derive(Clone, Copy, Debug)]
enum Call {
    Sync,
    SyncMany,
    SyncBy(Strategy),
    SyncAll,
    /// The writeback fails before the sync begins.
    SyncAfterWriteback,
    /// The same beside a journal, where the wait for the writeback takes the error from the descriptor.
    SyncAfterPacedWriteback,
    SyncInBackground,
}

impl Call {
    async fn succeeds(self, disk: TokioDisk, files: Vec<TokioFile>) -> bool {
        if matches!(self, Call::SyncAfterPacedWriteback | Call::SyncInBackground) {
            crate::writeback::tests::Gate::attach(&disk);
            disk.io.pacing.journal_written(4096, std::time::Duration::ZERO);
        }
        match self {
            Call::SyncInBackground => disk.in_background(disk.sync_many(files)).await.is_ok(),
            Call::Sync => files[0].sync().await.is_ok(),
            Call::SyncMany => disk.sync_many(files).await.is_ok(),
            Call::SyncBy(strategy) => disk.sync_by(strategy, files).await.is_ok(),
            Call::SyncAll => disk.sync_all().await,
            Call::SyncAfterWriteback | Call::SyncAfterPacedWriteback => {
                let step = |then| vec![FileWrite { file: files[0].clone(), offset: 0, parts: vec![], then }];
                for _ in 0..3 {
                    assert_eq!(disk.write_many(step(AfterWrite::StartWriteback(0..8192))).await, [Ok(())]);
                    tokio::time::sleep(std::time::Duration::from_millis(20)).await;
                }
                disk.write_many(step(AfterWrite::Sync)).await[0].is_ok()
            }
        }
    }
}

#[test]
fn failed_writeback_fails_every_overlapping_and_later_sync() {
    if std::env::var_os(IN_NAMESPACE).is_none() {
        return run_in_namespace();
    }
    for (number, call) in [
        Call::Sync,
        Call::SyncMany,
        Call::SyncBy(Strategy::FileSystem),
        Call::SyncAll,
        Call::SyncAfterWriteback,
        Call::SyncAfterPacedWriteback,
        Call::SyncInBackground,
    ]
    .into_iter()
    .enumerate()
    {
        let dir = std::path::absolute(number.to_string()).unwrap();
        std::fs::create_dir(&dir).unwrap();
        assert!(Command::new("sh").args(["-c", MOUNT]).current_dir(&dir).status().unwrap().success());
        Threads::default()
            .run(&dir.join("fs"), |rt| async move { check(call, rt.disk(), &dir).await })
            .unwrap();
    }
}

async fn check(call: Call, disk: &TokioDisk, pool: &Path) {
    let mut files = Vec::new();
    for number in 0..280 {
        files.push(disk.open(Path::new(&number.to_string()), OpenMode::CreateNew).await.unwrap());
    }
    disk.sync_many(files.clone()).await.expect("the volume has space");
    let mut other_user = std::fs::File::create(pool.join("other")).unwrap();
    std::io::copy(&mut std::io::repeat(1), &mut other_user).expect_err("the pool becomes full");
    for file in &files {
        file.write_at(0, vec![Bytes::from(vec![7; 8192])]).await.unwrap();
    }
    for round in ["overlapping", "later"] {
        let groups = files.chunks(140).cycle().take(4);
        let calls: Vec<_> =
            groups.map(|group| tokio::spawn(call.succeeds(disk.clone(), group.to_vec()))).collect();
        for succeeded in calls {
            assert!(!succeeded.await.unwrap(), "{call:?} reports lost data as durable ({round})");
        }
    }
    if !matches!(call, Call::SyncAll | Call::SyncBy(_)) {
        disk.rename(Path::new("0"), Path::new("renamed")).await.unwrap();
        let reopened = disk.open(Path::new("renamed"), OpenMode::Write).await.unwrap();
        assert!(reopened.sync().await.is_err(), "after {call:?}, a new descriptor misses the failure");
    }
}

fn run_in_namespace() {
    let unshare = || {
        let (program, option) =
            if rustix::process::geteuid().is_root() { ("env", "--") } else { ("sudo", "-n") };
        let mut command = Command::new(program);
        command.args([option, "unshare", "--mount", "--propagation", "private"]);
        command
    };
    if !unshare().args(["losetup", "--find"]).output().is_ok_and(|output| output.status.success()) {
        return skip("it needs root or sudo, mount namespaces and loop devices");
    }
    let dir = directory();
    let mut test = unshare();
    test.args(["env", &format!("{IN_NAMESPACE}=1")]).arg(std::env::current_exe().unwrap());
    let output = test.args(["--exact", TEST]).current_dir(&dir).output().unwrap();
    let text = String::from_utf8_lossy(&output.stdout) + String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success() && text.contains("1 passed"), "{text}");
}

/// Fails in CI. Otherwise reports the test as skipped, also to `cargo xtask ci`.
fn skip(why: &str) {
    assert!(std::env::var("CI").as_deref() != Ok("true"), "the test cannot run: {why}");
    eprintln!("skipped: {why}");
    if let Some(path) = std::env::var_os("TIDEMARK_SKIP_LOG") {
        let mut log = std::fs::File::options().append(true).create(true).open(path).unwrap();
        log.write_all(format!("{TEST}\t{why}\n").as_bytes()).unwrap();
    }
}
