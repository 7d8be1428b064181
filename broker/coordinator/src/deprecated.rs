//! Deprecated aliases for names that release c6f19e4 exported. The documentation hides them.

use crate::{Effects, GroupRequest, Groups, Token};
use model::{Instant, Timestamp, Uuid};

#[deprecated = "renamed to `GroupError`"]
pub use crate::GroupError as Refusal;
#[deprecated = "renamed to `GroupRequest`"]
pub use crate::GroupRequest as Question;
#[deprecated = "renamed to `GroupResponse`"]
pub use crate::GroupResponse as Answer;
#[deprecated = "renamed to `GroupSummary`"]
#[doc(hidden)]
pub type Surveyed = crate::GroupSummary;
#[deprecated = "renamed to `JoinGroupError`"]
#[doc(hidden)]
pub type JoinRefused = crate::JoinGroupError;
#[deprecated = "renamed to `OutgoingResponse`"]
#[doc(hidden)]
pub type Answered = crate::OutgoingResponse;

#[doc(hidden)]
impl Groups {
    #[deprecated = "renamed to `handle`"]
    pub fn ask(
        &mut self,
        token: Token,
        request: GroupRequest,
        now: Instant,
        wall: Timestamp,
        random_uuid: Uuid,
    ) -> Effects {
        self.handle(token, request, now, wall, random_uuid)
    }
}
