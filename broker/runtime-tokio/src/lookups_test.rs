//! Tests lookups that hang, with a stand-in for the name servers.

use super::*;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

#[test]
fn callers_that_time_out_share_one_lookup_and_delay_no_other_name() {
    let tokio = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
    let (lookups, started) = (Lookups::new().unwrap(), Arc::new(AtomicUsize::new(0)));
    let name_server = Arc::new(Mutex::new(()));
    let slow = || {
        let (started, name_server) = (started.clone(), name_server.clone());
        lookups.share("slow", move |_| {
            started.fetch_add(1, Ordering::SeqCst);
            drop(name_server.lock().unwrap());
            Err(io::ErrorKind::TimedOut.into())
        })
    };
    let silence = name_server.lock().unwrap();
    let mut waiting = Box::pin(slow());
    tokio.block_on(async {
        for _ in 0..2 * THREADS_MAX {
            tokio::time::timeout(Duration::ZERO, slow()).await.unwrap_err();
        }
        tokio::time::timeout(Duration::ZERO, &mut waiting).await.unwrap_err();
        assert_eq!(lookups.share("other", |_| Ok(Vec::new())).await.unwrap(), []);
    });
    drop(silence);
    assert_eq!(tokio.block_on(waiting).unwrap_err().kind(), io::ErrorKind::TimedOut);
    assert_eq!(started.load(Ordering::SeqCst), 1);
    tokio.block_on(slow()).unwrap_err();
    assert_eq!(started.load(Ordering::SeqCst), 2, "a result is not cached");
}
