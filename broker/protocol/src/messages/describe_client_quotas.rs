//! DescribeClientQuotas (key 48), versions 0 to 1: lists quotas by entity (KIP-546).
//!
//! Version 1 is the first flexible one.

use super::pair;

records::message! {
    /// The DescribeClientQuotas request.
    pub struct DescribeClientQuotasRequest("0-1", flexible "1+") {
        /// The filter. An entity must match all components.
        components: Vec<ComponentData>, "0+";
        /// Whether to exclude entities that have types not in the filter.
        strict: bool, "0+";
    }

    /// One component of the filter.
    pub struct ComponentData {
        /// Entity type: `user`, `client-id` or `ip`.
        entity_type: String, "0+";
        /// 0 for the name in `match_`, 1 for the default, 2 for any name.
        match_type: i8, "0+";
        /// The name to match; null unless `match_type` is 0.
        match_: Option<String>, "0+", nullable("0+");
    }

    /// The DescribeClientQuotas response.
    pub struct DescribeClientQuotasResponse("0-1", flexible "1+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Human-readable error details, or null.
        error_message: Option<String>, "0+", nullable("0+"), abridged;
        /// The matching entities; null on error.
        entries: Option<Vec<EntryData>>, "0+", nullable("0+");
    }

    /// One entity and its quotas.
    pub struct EntryData {
        /// The entity, with one name per entity type.
        entity: Vec<EntityData>, "0+";
        /// The quotas.
        values: Vec<ValueData>, "0+";
    }

    /// One component of a quota entity.
    pub struct EntityData {
        /// Entity type.
        entity_type: String, "0+";
        /// Entity name; null for the default, which applies to entities without their own quota.
        entity_name: Option<String>, "0+", nullable("0+");
    }

    /// One quota.
    pub struct ValueData {
        /// Quota name, such as `producer_byte_rate`.
        key: String, "0+";
        /// Quota value.
        value: f64, "0+";
    }
}

pair!(DescribeClientQuotas: DescribeClientQuotasRequest, DescribeClientQuotasResponse);
