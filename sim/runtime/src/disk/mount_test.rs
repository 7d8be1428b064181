//! Tests machines with several disks.

use crate::disk::Restriction;
use crate::disk::tests::{path, run};
use ::runtime::{Disk, DiskErrorKind, Runtime};
use model::time::Duration;

#[test]
fn fault_affects_one_disk() {
    run(1, |world, node, rt| async move {
        let second = node.add_disk("/second");
        assert!(rt.open_disk(path("/third"), true).await.is_err());
        let disk = rt.open_disk(path("/second"), false).await.unwrap();
        second.restrict(Some(Restriction::Failed));
        assert_eq!(disk.list(path("")).await.unwrap_err().kind, DiskErrorKind::Io);
        second.restrict(None);
        second.set_hung(true);
        let hung = world.spawn(async move { disk.create_dir(path("b")).await });
        rt.disk().create_dir(path("a")).await.unwrap();
        world.sleep(Duration::from_secs(1)).await;
        assert!(!hung.is_finished());
        second.set_hung(false);
        hung.await.unwrap().unwrap();
        let has = |name| Vec::from_iter(node.disks().iter().map(|it| it.live().dirs().any(|it| it == name)));
        assert_eq!((has(path("a")), has(path("b"))), (vec![true, false], vec![false, true]));
    });
}

#[test]
fn power_loss_affects_all_disks() {
    run(1, |_, node, rt| async move {
        let second = node.add_disk("/second");
        rt.open_disk(path("/second"), false).await.unwrap().create_dir(path("a")).await.unwrap();
        assert_ne!(second.live().dirs().count(), second.durable().dirs().count());
        node.power_loss();
        assert_eq!(second.live().dirs().count(), second.durable().dirs().count());
    });
}

#[test]
fn absent_disk_is_an_empty_directory_and_keeps_its_files() {
    run(1, |_, node, rt| async move {
        let second = node.add_disk("/second");
        let names =
            async || rt.open_disk(path("/second"), false).await.unwrap().list(path("")).await.unwrap();
        second.overwrite(path("f"), "data".into());
        second.set_absent(true);
        assert_eq!((names().await.len(), node.disks().len()), (0, 2));
        second.set_absent(false);
        assert_eq!(names().await.len(), 1);
    });
}
