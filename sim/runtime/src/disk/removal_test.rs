//! Tests the disk image that an observer gets after a removal, a rename and a truncation.

use super::*;
use crate::runtime::{MachineObserver, WorldParams, run_seed};
use ::runtime::{Disk, File, Runtime};
use std::sync::mpsc::{Sender, channel};

struct Images(Sender<String>);

impl MachineObserver for Images {
    fn removed(&mut self, _: u64, removal: &Removal<'_>) {
        let files = removal.surviving_files("", |_| true);
        let files: Vec<_> = files.iter().map(|(name, bytes)| format!("{name}:{}", bytes.len())).collect();
        self.0.send(format!("{} {}", removal.verb, files.join(" "))).unwrap();
    }
}

#[test]
fn image_has_the_last_operation_and_no_unrelated_unsynced_change() {
    let (sender, images) = channel();
    let finished = run_seed(0, WorldParams::default(), |world| async move {
        let node = world.node("b1");
        node.set_observer(Images(sender));
        node.boot(|rt| async move {
            let disk = rt.disk();
            for name in ["a", "b", "unsynced"] {
                let file = disk.open(Path::new(name), OpenMode::CreateNew).await.unwrap();
                file.write_at(0, vec![Bytes::from_static(b"123")]).await.unwrap();
                if name != "unsynced" {
                    file.sync().await.unwrap();
                    disk.sync_dir(Path::new("")).await.unwrap();
                }
            }
            disk.open(Path::new("a"), OpenMode::Write).await.unwrap().set_len(1).await.unwrap();
            disk.remove_file(Path::new("a")).await.unwrap();
            disk.rename(Path::new("unsynced"), Path::new("b")).await.unwrap();
        });
        node.ended().await;
    });
    finished.unwrap_or_else(|failure| panic!("{failure}"));
    assert_eq!(
        images.try_iter().collect::<Vec<_>>(),
        ["truncated a:1 b:3", "removed b:3", "renamed a:3 b:0"]
    );
}
