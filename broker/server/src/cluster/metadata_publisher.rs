//! The task that makes this broker what the committed image says that it is, then shows the image to handlers.
//!
//! It looks at the latest committed image only: however many records lie between two looks, what has to be done is the
//! difference of two images. Opening a log may take long; the quorum goes on meanwhile, in a task of its own.

use super::local_replicas::{Ended, Holdings};
use crate::kraft::committed_image::CommittedImages;
use crate::kraft::committed_image::INBOX_MAX;
use crate::kraft::committed_image::Notice;
use controller::ClusterImage;
use model::config::{BrokerSettings, RequestSettings};
use model::{BrokerEpoch, BrokerId, Offset};
use runtime::Runtime;
use std::collections::BTreeMap;
use std::sync::Arc;
use sync::Snapshot;
use tokio::sync::{Notify, mpsc, oneshot};
use tracing::debug;

/// The task's state.
pub struct Applier<R: Runtime> {
    me: BrokerId,
    holdings: Holdings<R>,
    /// Of this incarnation, once it is registered. An image before it may be older than what is on disk.
    epoch: Option<BrokerEpoch>,
    /// An image with this incarnation in it has been applied: later ones are, too, whoever is registered in them.
    caught_up: bool,
    /// Who waits for that.
    joining: Option<oneshot::Sender<()>>,
    notices: mpsc::Receiver<Notice>,
    committed: Arc<Snapshot<ClusterImage>>,
    /// What handlers see. Invariant: once this incarnation is in it, every partition in it that we lead has been opened by
    /// its shard, unless there was no space; then the shard goes on trying.
    published: Arc<Snapshot<ClusterImage>>,
    /// What requests go by of what that image says.
    request_settings: Arc<Snapshot<RequestSettings>>,
    /// Told whenever there is another published image.
    news: Arc<Notify>,
    /// Everything below has been applied. Inside a metadata transaction that is beyond what is published.
    applied: Offset,
    /// Who waits, by offset and order. Bound: requests under way.
    waiting: BTreeMap<(Offset, u64), oneshot::Sender<()>>,
    waited: u64,
}

impl<R: Runtime> Applier<R> {
    /// Creates the task. It publishes the channel's first image, which is empty, until the driver commits one.
    pub fn new(me: BrokerId, holdings: Holdings<R>, images: CommittedImages) -> Applier<R> {
        let CommittedImages { notices, latest: committed } = images;
        let empty = ClusterImage::clone(&committed.load());
        let request_settings = Arc::new(Snapshot::new(request_settings(&empty, &holdings.settings)));
        Applier {
            me,
            holdings,
            epoch: None,
            caught_up: false,
            joining: None,
            notices,
            committed,
            published: Arc::new(Snapshot::new(empty)),
            request_settings,
            news: Arc::default(),
            applied: Offset::ZERO,
            waiting: BTreeMap::new(),
            waited: 0,
        }
    }

    /// What handlers are to read the cluster from.
    pub fn published(&self) -> Arc<Snapshot<ClusterImage>> {
        self.published.clone()
    }

    /// What requests are to go by.
    pub fn request_settings(&self) -> Arc<Snapshot<RequestSettings>> {
        self.request_settings.clone()
    }

    /// Told whenever there is another one. For one task: the first that hears of it takes it.
    pub fn news(&self) -> Arc<Notify> {
        self.news.clone()
    }

    /// Serves until it is told to stop, until nobody can tell it anything any more, or until a shard has stopped.
    pub async fn run(mut self) {
        let mut drained = Vec::with_capacity(INBOX_MAX);
        while self.notices.recv_many(&mut drained, INBOX_MAX).await > 0 {
            for notice in drained.drain(..) {
                match notice {
                    Notice::Committed => {}
                    Notice::Wait(end, done) => {
                        self.waiting.insert((end, self.waited), done);
                        self.waited += 1;
                    }
                    Notice::Joined(epoch, done) => {
                        self.epoch = Some(epoch);
                        self.joining = Some(done);
                    }
                    Notice::Stop(done) => {
                        let _ = done.send(());
                        return;
                    }
                }
            }
            let image = self.committed.load();
            if image.end() > self.applied || self.joining.is_some() {
                if let Err(Ended) = self.apply(image.visible()).await {
                    debug!("shards have stopped: nothing is applied any more");
                    return;
                }
                self.applied = image.end();
            }
            // Whoever waited may have gone.
            self.waiting.retain(|_, done| !done.is_closed());
            let later = self.waiting.split_off(&(self.applied.plus(1), 0));
            for (_, done) in std::mem::replace(&mut self.waiting, later) {
                let _ = done.send(());
            }
        }
    }

    /// Makes this broker what the image says that it is, then shows the image.
    async fn apply(&mut self, image: &ClusterImage) -> Result<(), Ended> {
        let known = image.broker(self.me).map(|broker| broker.epoch);
        let registered = self.epoch.is_some() && known == self.epoch;
        self.caught_up |= registered;
        if self.caught_up {
            self.holdings.become_as(image).await?;
        }
        self.request_settings.publish(request_settings(image, &self.holdings.settings));
        self.published.publish(image.clone());
        self.news.notify_one();
        if registered {
            // Whoever waits finds itself in what is published.
            if let Some(joining) = self.joining.take() {
                let _ = joining.send(());
            }
        }
        Ok(())
    }
}

fn request_settings(
    image: &ClusterImage,
    BrokerSettings { node_id, given, .. }: &BrokerSettings,
) -> RequestSettings {
    RequestSettings::resolve(&image.layers_below(*node_id, given))
}
