//! AlterConfigs (key 33), versions 0 to 2: replaces configurations as a whole (KIP-133).
//!
//! What is not named goes back to its default: two who change different settings undo each other's work, which is what
//! IncrementalAlterConfigs is for. Version 2 is the first flexible one.

use super::pair;

records::message! {
    /// What to configure.
    pub struct AlterConfigsRequest("0-2", flexible "2+") {
        /// The things configured.
        resources: Vec<AlterConfigsResource>, "0+";
        /// Only check that it could be changed.
        validate_only: bool, "0+";
    }

    /// One thing configured.
    pub struct AlterConfigsResource {
        /// Its kind, as a number of `ConfigResource.Type`: 2 a topic, 4 a broker.
        resource_type: i8, "0+";
        /// Its name.
        resource_name: String, "0+";
        /// All that is to differ from the defaults.
        configs: Vec<AlterableConfig>, "0+";
    }

    /// One configuration.
    pub struct AlterableConfig {
        /// Its name.
        name: String, "0+";
        /// Its value.
        value: Option<String>, "0+", nullable("0+");
    }

    /// What became of it.
    pub struct AlterConfigsResponse("0-2", flexible "2+") {
        /// Milliseconds for which a quota held the answer back.
        throttle_time_ms: i32, "0+";
        /// The things configured.
        responses: Vec<AlterConfigsResourceResponse>, "0+";
    }

    /// One thing configured.
    pub struct AlterConfigsResourceResponse {
        /// Zero, or why nothing of it was changed.
        error_code: i16, "0+";
        /// What went wrong, in words; null when nothing did.
        error_message: Option<String>, "0+", nullable("0+"), abridged;
        /// Its kind.
        resource_type: i8, "0+";
        /// Its name.
        resource_name: String, "0+";
    }
}

pair!(AlterConfigs: AlterConfigsRequest, AlterConfigsResponse);
