//! ListConfigResources (key 74), versions 0 to 1: lists the resources that have configs.
//!
//! Version 0 lists only client metrics subscriptions (KIP-714). Version 1 lists any resource type (KIP-1142).

use super::pair;

records::message! {
    /// The ListConfigResources request.
    pub struct ListConfigResourcesRequest("0-1", flexible "0+") {
        /// The `ConfigResource.Type` ids to list; empty for all.
        resource_types: Vec<i8>, "1+";
    }

    /// The ListConfigResources response.
    pub struct ListConfigResourcesResponse("0-1", flexible "0+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// The resources.
        config_resources: Vec<ConfigResource>, "0+";
    }

    /// One resource.
    pub struct ConfigResource {
        /// Resource name.
        resource_name: String, "0+";
        /// Resource type; 16 for a client metrics subscription.
        resource_type: i8, "1+", default(16), ignorable;
    }
}

pair!(ListConfigResources: ListConfigResourcesRequest, ListConfigResourcesResponse);
