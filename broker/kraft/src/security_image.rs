//! The committed image from which this node takes ACLs, SCRAM credentials and delegation tokens.
//!
//! It is the driver's image, not the published one, which waits for logs to open. The driver replaces it
//! before it responds to a write, so the active controller's image has every acknowledged change.
//!
//! After a start, the local snapshot and log may lack a revocation. So the image counts as *loaded* only once
//! it has a record that was committed after the start: this incarnation's registration as a broker or as a
//! controller, or the first record of an epoch that this node leads.

use controller::ClusterImage;
use runtime::Event;
use std::sync::Arc;
use sync::{Counter, Snapshot};
use tokio::sync::SetOnce;

/// Reports an event to the runtime.
pub type Observer = Box<dyn Fn(Event) + Send + Sync>;

/// The committed image, and whether it is loaded.
pub struct SecurityImage {
    committed: Arc<Snapshot<ClusterImage>>,
    loaded: SetOnce<()>,
    acl_changes: Counter,
    /// Set if the node has an authorizer.
    observer: Option<Observer>,
}

impl SecurityImage {
    /// Follows `committed`. A node with an authorizer passes an `observer`.
    pub fn new(committed: Arc<Snapshot<ClusterImage>>, observer: Option<Observer>) -> SecurityImage {
        SecurityImage { committed, loaded: SetOnce::new(), acl_changes: Counter::default(), observer }
    }

    /// The committed image, or `None` until it is loaded. Use only its [`ClusterImage::visible`] part.
    pub fn loaded(&self) -> Option<Arc<ClusterImage>> {
        self.is_loaded().then(|| self.committed.load())
    }

    /// Whether the image has all records that were committed when this process started.
    pub fn is_loaded(&self) -> bool {
        self.loaded.initialized()
    }

    /// Whether the committed image has ACLs, loaded or not.
    pub fn has_acls(&self) -> bool {
        !self.committed.load().visible().acls().is_empty()
    }

    /// A number that changes after the ACLs have changed.
    pub fn acl_changes(&self) -> u64 {
        self.acl_changes.get()
    }

    /// Records that the committed image has a record that was written after this process started.
    pub fn mark_loaded(&self) {
        if !self.is_loaded() && self.loaded.set(()).is_ok() {
            self.report();
        }
    }

    /// Runs `publish`, which replaces the committed image. Only the driver calls this.
    pub fn replace(&self, publish: impl FnOnce()) {
        let before = self.committed.load();
        publish();
        if before.visible().acls() != self.committed.load().visible().acls() {
            self.acl_changes.add(1);
        }
        self.report();
    }

    fn report(&self) {
        if let (Some(observer), Some(image)) = (&self.observer, self.loaded()) {
            observer(Event::AclsApplied { end: image.end() });
        }
    }
}
