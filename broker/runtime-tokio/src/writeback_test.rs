//! Tests which calls wait for the budget, and that calls in pieces have the same results.

use crate::tests::directory;
use crate::writeback::write_back_growing;
use crate::{Threads, TokioDisk, TokioFile, TokioRuntime};
use bytes::Bytes;
use runtime::{Disk, File, OpenMode, Pace, Pacer, Runtime};
use std::num::NonZeroU64;
use std::path::Path;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Semaphore;

const LEN: usize = (5 << 20) + 123;

/// Lets every call start, unless the test holds the only permit.
pub(crate) struct Gate(Semaphore);

impl Gate {
    pub(crate) fn attach(disk: &TokioDisk) -> Arc<Gate> {
        let gate = Arc::new(Gate(Semaphore::new(1)));
        disk.set_pacer(Some(gate.clone()));
        gate
    }
}

impl Pacer for Gate {
    fn start(&self, _bytes: u64) -> Pin<Box<dyn Future<Output = ()> + Send + '_>> {
        Box::pin(async { drop(self.0.acquire().await) })
    }

    fn finish(&self, _bytes: u64) {}

    fn journal_written(&self, _bytes: u64, _took: Duration) {}

    fn committed(&self, _took: Duration) {}

    fn pace(&self) -> Pace {
        Pace { is_journal_active: true, piece_bytes: 96 << 10, ..Pace::UNPACED }
    }
}

async fn create(disk: &TokioDisk, name: &str) -> TokioFile {
    disk.open(Path::new(name), OpenMode::CreateNew).await.unwrap()
}

async fn write_journal(journal: &TokioFile) {
    journal.write_durably(0, vec![Bytes::from(vec![7; 4096])]).await.unwrap();
}

fn run<F: Future>(test: impl FnOnce(TokioDisk, Arc<Gate>) -> F) {
    let paced = |rt: TokioRuntime| test(rt.disk().clone(), Gate::attach(rt.disk()));
    Threads::default().run(directory().path(), paced).unwrap();
}

#[test]
fn only_background_fsyncs_wait_for_the_budget() {
    run(|disk, gate| async move {
        let (journal, file) = (create(&disk, "journal").await, create(&disk, "segment").await);
        let first_in_line = gate.0.acquire().await;
        let mut waiting = Box::pin(disk.in_background(file.sync()));
        assert!(tokio::time::timeout(Duration::from_millis(200), &mut waiting).await.is_err());
        file.sync().await.unwrap();
        write_journal(&journal).await;

        drop(first_in_line);
        waiting.await.unwrap();
    });
}

#[test]
fn appends_during_the_writeback_are_not_left_to_the_fsync() {
    run(|disk, gate| async move {
        let files = [create(&disk, "sealed").await, create(&disk, "active").await];
        let content = vec![Bytes::from(vec![7; 3 << 20])];
        files[0].write_at(0, content.clone()).await.unwrap();
        let first_in_line = gate.0.acquire().await;
        let mut writeback = Box::pin(write_back_growing(&disk.io, &files));
        assert!(tokio::time::timeout(Duration::from_millis(1), &mut writeback).await.is_err());
        files[1].write_at(0, content).await.unwrap();
        drop(first_in_line);
        writeback.await;
        assert!(files.iter().all(|file| file.blocking_calls().dirty_range().is_empty()));
    });
}

#[test]
fn cold_reads_in_pieces_return_what_was_written_in_pieces() {
    run(|disk, _| async move {
        write_journal(&create(&disk, "journal").await).await;
        let (file, content) =
            (create(&disk, "segment").await, Bytes::from_iter((0..LEN).map(|at| (at % 251) as u8)));
        file.write_at(0, vec![content.clone()]).await.unwrap();
        file.start_writeback(0..1 << 20).await;
        let open = file.blocking_calls();
        assert_eq!(open.dirty_range(), 1 << 20..LEN as u64);
        disk.in_background(file.sync()).await.unwrap();
        assert!(open.dirty_range().is_empty());

        for (offset, len) in [(0, 61), (5000, 1 << 20), (1, 3 << 20), (LEN - 9, 1 << 20), (LEN, 9), (7, 0)] {
            let expected = content.slice(offset..LEN.min(offset + len));
            open.platform().evict(open.fd(), 0, NonZeroU64::new(LEN as u64).unwrap());
            assert!(file.read_once(offset as u64, len).await.unwrap() == expected, "{offset} {len}");
            assert!(file.read_at(offset as u64, len).await.unwrap() == expected, "{offset} {len}");
        }
    });
}

#[test]
fn zeros_have_no_bytes_of_earlier_writes() {
    run(|disk, _| async move {
        let file = create(&disk, "journal").await;
        write_journal(&file).await;
        file.write_zeros(4096..1 << 20).await.unwrap();
        let reader = disk.open(Path::new("journal"), OpenMode::Read).await.unwrap();
        let expected = [vec![7; 4096], vec![0; (1 << 20) - 4096]].concat();
        assert!(reader.read_at(0, 2 << 20).await.unwrap() == expected);
    });
}
