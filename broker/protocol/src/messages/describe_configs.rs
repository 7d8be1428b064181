//! DescribeConfigs (key 32), versions 1 to 4: lists the configs of resources.
//!
//! Version 3 adds types and documentation (KIP-569), and 4 is the first flexible one.

use super::pair;

records::message! {
    /// The DescribeConfigs request.
    pub struct DescribeConfigsRequest("1-4", flexible "4+") {
        /// The resources.
        resources: Vec<DescribeConfigsResource>, "0+";
        /// Whether to return each config's synonyms.
        include_synonyms: bool, "1+";
        /// Whether to return each config's documentation.
        include_documentation: bool, "3+";
    }

    /// One resource.
    pub struct DescribeConfigsResource {
        /// A `ConfigResource.Type` id: 2 for a topic, 4 for a broker.
        resource_type: i8, "0+";
        /// Resource name.
        resource_name: String, "0+";
        /// The config names to describe; null for all.
        configuration_keys: Option<Vec<String>>, "0+", nullable("0+");
    }

    /// The DescribeConfigs response.
    pub struct DescribeConfigsResponse("1-4", flexible "4+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// The resources.
        results: Vec<DescribeConfigsResult>, "0+";
    }

    /// One resource.
    pub struct DescribeConfigsResult {
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Human-readable error details, or null.
        error_message: Option<String>, "0+", nullable("0+"), abridged;
        /// Resource type.
        resource_type: i8, "0+";
        /// Resource name.
        resource_name: String, "0+";
        /// The resource's configs.
        configs: Vec<DescribeConfigsResourceResult>, "0+";
    }

    /// One configuration.
    pub struct DescribeConfigsResourceResult {
        /// Config name.
        name: String, "0+";
        /// Config value; null if unset or hidden.
        value: Option<String>, "0+", nullable("0+");
        /// Whether the config is read-only.
        read_only: bool, "0+";
        /// The origin of the value, as a `ConfigSource` id.
        config_source: i8, "1+", default(-1), ignorable;
        /// Whether the value is a secret.
        is_sensitive: bool, "0+";
        /// The settings that apply to this config, including its own, in order of precedence.
        synonyms: Vec<DescribeConfigsSynonym>, "1+", ignorable;
        /// Config type, as a `ConfigType` id.
        config_type: i8, "3+", ignorable;
        /// A description of the config.
        documentation: Option<String>, "3+", nullable("0+"), ignorable;
    }

    /// One setting that applies to a config.
    pub struct DescribeConfigsSynonym {
        /// Config name.
        name: String, "1+";
        /// Config value; null if unset or hidden.
        value: Option<String>, "1+", nullable("0+");
        /// The origin of the value, as a `ConfigSource` id.
        source: i8, "1+";
    }
}

pair!(DescribeConfigs: DescribeConfigsRequest, DescribeConfigsResponse);
