//! Name lookups, on threads of their own.
//!
//! A lookup cannot be cancelled, and with silent name servers it keeps its thread for tens of seconds. So all
//! callers that ask for one name meanwhile share one lookup.

use crate::thread_pool::ThreadPool;
use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, SocketAddr, ToSocketAddrs};
use std::sync::{Arc, Mutex};
use tokio::sync::watch;

/// Maximum names that are looked up at a time. Further lookups are queued.
const THREADS_MAX: usize = 64;

/// The addresses of a name, with port 0.
type Found = Result<Vec<SocketAddr>, Arc<io::Error>>;

/// The lookups of a process.
pub(crate) struct Lookups {
    threads: ThreadPool,
    /// The result of each unfinished lookup, by name.
    running: Arc<Mutex<BTreeMap<String, watch::Receiver<Option<Found>>>>>,
}

impl Lookups {
    pub(crate) fn new() -> io::Result<Lookups> {
        Ok(Lookups { threads: ThreadPool::new("tidemark-lookup", THREADS_MAX)?, running: Arc::default() })
    }

    /// Resolves a host name or an IP address.
    pub(crate) async fn resolve(&self, host: &str, port: u16) -> io::Result<Vec<SocketAddr>> {
        if let Ok(address) = host.parse::<IpAddr>() {
            return Ok(vec![SocketAddr::new(address, port)]);
        }
        let mut found = self.share(host, |host| Ok((host, 0).to_socket_addrs()?.collect())).await?;
        found.iter_mut().for_each(|address| address.set_port(port));
        Ok(found)
    }

    /// Waits for the running lookup of `host`, or for `look_up` if there is none.
    async fn share(
        &self,
        host: &str,
        look_up: impl FnOnce(&str) -> io::Result<Vec<SocketAddr>> + Send + 'static,
    ) -> io::Result<Vec<SocketAddr>> {
        let start = || {
            let (sender, result) = watch::channel(None);
            let (host, running) = (host.to_owned(), self.running.clone());
            drop(self.threads.spawn(move || {
                let found = look_up(&host).map_err(Arc::new);
                running.lock().expect("the lock is not poisoned").remove(&host);
                sender.send_replace(Some(found));
            }));
            result
        };
        let mut result = {
            let mut running = self.running.lock().expect("the lock is not poisoned");
            running.entry(host.to_owned()).or_insert_with(start).clone()
        };
        let found = result.wait_for(Option::is_some).await.map_err(io::Error::other)?.clone();
        found.expect("the lookup has ended").map_err(|error| io::Error::new(error.kind(), error))
    }
}

#[cfg(test)]
#[path = "lookups_test.rs"]
mod tests;
