//! AlterClientQuotas (key 49), versions 0 to 1: sets and removes quotas (KIP-546).
//!
//! Version 1 is the first flexible one.

use super::pair;

records::message! {
    /// The AlterClientQuotas request.
    pub struct AlterClientQuotasRequest("0-1", flexible "1+") {
        /// The changes, grouped by entity.
        entries: Vec<RequestedEntryData>, "0+";
        /// Whether to validate the request without applying it.
        validate_only: bool, "0+";
    }

    /// The quota changes for one entity.
    pub struct RequestedEntryData {
        /// The entity, with one name per entity type.
        entity: Vec<EntityData>, "0+";
        /// The changes.
        ops: Vec<OpData>, "0+";
    }

    /// One component of a quota entity.
    pub struct EntityData {
        /// Entity type: `user`, `client-id` or `ip`.
        entity_type: String, "0+";
        /// Entity name; null for the default, which applies to entities without their own quota.
        entity_name: Option<String>, "0+", nullable("0+");
    }

    /// One change.
    pub struct OpData {
        /// Quota name, such as `producer_byte_rate`.
        key: String, "0+";
        /// The new value. Ignored if `remove` is set.
        value: f64, "0+";
        /// Whether to remove the quota.
        remove: bool, "0+";
    }

    /// The AlterClientQuotas response.
    pub struct AlterClientQuotasResponse("0-1", flexible "1+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// One result per entity.
        entries: Vec<AnsweredEntryData>, "0+";
    }

    /// The result for one entity.
    pub struct AnsweredEntryData {
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Human-readable error details, or null.
        error_message: Option<String>, "0+", nullable("0+"), abridged;
        /// The entity, as in the request.
        entity: Vec<EntityData>, "0+";
    }
}

pair!(AlterClientQuotas: AlterClientQuotasRequest, AlterClientQuotasResponse);
