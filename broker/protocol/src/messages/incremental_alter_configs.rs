//! IncrementalAlterConfigs (key 44), versions 0 to 1: changes the given configs and keeps all others
//! (KIP-339).
//!
//! Version 1 is the first flexible one.

use super::pair;

records::message! {
    /// The IncrementalAlterConfigs request.
    pub struct IncrementalAlterConfigsRequest("0-1", flexible "1+") {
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
        /// The config changes.
        configs: Vec<AlterableConfig>, "0+";
    }

    /// One change.
    pub struct AlterableConfig {
        /// The name of the configuration.
        name: String, "0+";
        /// Operation: 0 set, 1 delete, 2 append to a list, 3 subtract from a list.
        config_operation: i8, "0+";
        /// The value; null for none.
        value: Option<String>, "0+", nullable("0+");
    }

    /// The IncrementalAlterConfigs response.
    pub struct IncrementalAlterConfigsResponse("0-1", flexible "1+") {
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

pair!(IncrementalAlterConfigs: IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse);
