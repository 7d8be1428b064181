//! AlterConfigs (key 33), versions 0 to 2: replaces all configs of a resource (KIP-133).
//!
//! Omitted configs revert to their defaults, so two clients that change different configs overwrite each
//! other. IncrementalAlterConfigs avoids this. Version 2 is the first flexible one.

use super::pair;

records::message! {
    /// The AlterConfigs request.
    pub struct AlterConfigsRequest("0-2", flexible "2+") {
        /// The resources.
        resources: Vec<AlterConfigsResource>, "0+";
        /// Whether to validate the request without applying it.
        validate_only: bool, "0+";
    }

    /// One resource.
    pub struct AlterConfigsResource {
        /// A `ConfigResource.Type` id: 2 for a topic, 4 for a broker.
        resource_type: i8, "0+";
        /// Resource name.
        resource_name: String, "0+";
        /// The complete set of overrides.
        configs: Vec<AlterableConfig>, "0+";
    }

    /// One configuration.
    pub struct AlterableConfig {
        /// Config name.
        name: String, "0+";
        /// Config value.
        value: Option<String>, "0+", nullable("0+");
    }

    /// The AlterConfigs response.
    pub struct AlterConfigsResponse("0-2", flexible "2+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// The resources.
        responses: Vec<AlterConfigsResourceResponse>, "0+";
    }

    /// One resource.
    pub struct AlterConfigsResourceResponse {
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Human-readable error details, or null.
        error_message: Option<String>, "0+", nullable("0+"), abridged;
        /// Resource type.
        resource_type: i8, "0+";
        /// Resource name.
        resource_name: String, "0+";
    }
}

pair!(AlterConfigs: AlterConfigsRequest, AlterConfigsResponse);
