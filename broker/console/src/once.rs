//! Makes a form that is not idempotent take effect once, however often the browser sends it.

use crate::prelude::*;
use std::collections::VecDeque;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;
use sync::Locked;
use tokio::sync::SetOnce;

/// The forms whose outcome a node remembers. The oldest is forgotten first.
const FORMS_MAX: usize = 1_024;

type Outcome = Arc<SetOnce<Result<Redirect>>>;

/// The outcomes of the latest forms, by the hash of their principal and their fields.
#[derive(Clone)]
pub(crate) struct Once(Arc<Locked<VecDeque<(u64, Outcome)>>>);

impl Once {
    pub fn new() -> Once {
        Once(Arc::new(Locked::new(VecDeque::new())))
    }

    /// The value of a hidden field that tells a form from another one with the same input.
    pub fn token(cx: &Context) -> String {
        format!("{:016x}", cx.session.node().draw())
    }

    /// Runs `change`, unless this principal has sent the same `form` with this `token` before. The change has
    /// its own task, because a browser abandons its first request when it sends the second.
    pub async fn run(
        &self,
        cx: &Context,
        token: &str,
        form: impl Hash,
        change: impl Future<Output = Result<Redirect>> + Send + 'static,
    ) -> Result<Redirect> {
        if token.is_empty() {
            return change.await;
        }
        let mut hasher = DefaultHasher::new();
        (cx.session.identity().principal.to_string(), token, form).hash(&mut hasher);
        let (key, new) = (hasher.finish(), Outcome::default());
        let outcome = self.0.with(|forms| {
            if let Some((_, known)) = forms.iter().find(|form| form.0 == key) {
                return known.clone();
            }
            forms.push_front((key, new.clone()));
            forms.truncate(FORMS_MAX);
            new.clone()
        });
        if Arc::ptr_eq(&outcome, &new) {
            cx.session.node().spawn("form", Box::pin(async move { drop(new.set(change.await)) }));
        }
        outcome.wait().await.clone()
    }
}
