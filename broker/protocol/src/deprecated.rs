//! Deprecated aliases for names that release c6f19e4 exported. The documentation hides them.

use crate::messages::api_versions::ApiVersionsResponse;
use crate::messages::metadata::{MetadataRequest, MetadataRequestTopic};
#[doc(hidden)]
impl MetadataRequest {
    #[deprecated = "renamed to `requested_topics`"]
    pub fn asked(&self, version: i16) -> Option<&[MetadataRequestTopic]> {
        self.requested_topics(version)
    }
}

#[doc(hidden)]
impl ApiVersionsResponse {
    #[deprecated = "renamed to `for_version`"]
    pub fn suited_to(self, version: i16) -> ApiVersionsResponse {
        self.for_version(version)
    }
}
