//! AlterClientQuotas (key 49), versions 0 to 1: sets quotas and takes them away (KIP-546).
//!
//! Version 1 is the first flexible one.

use super::pair;

records::message! {
    /// Which quotas.
    pub struct AlterClientQuotasRequest("0-1", flexible "1+") {
        /// Whose.
        entries: Vec<RequestedEntryData>, "0+";
        /// Only check that they could be changed.
        validate_only: bool, "0+";
    }

    /// Somebody whose quotas change.
    pub struct RequestedEntryData {
        /// Who it is: one name of each kind that matters.
        entity: Vec<EntityData>, "0+";
        /// The changes.
        ops: Vec<OpData>, "0+";
    }

    /// One name.
    pub struct EntityData {
        /// Its kind: `user`, `client-id` or `ip`.
        entity_type: String, "0+";
        /// The name; null for the default, which holds for all that have no quota of their own.
        entity_name: Option<String>, "0+", nullable("0+");
    }

    /// One change.
    pub struct OpData {
        /// The name of the quota, `producer_byte_rate` for one.
        key: String, "0+";
        /// Its value, if it stays.
        value: f64, "0+";
        /// It goes.
        remove: bool, "0+";
    }

    /// What became of them.
    pub struct AlterClientQuotasResponse("0-1", flexible "1+") {
        /// Milliseconds for which a quota held the answer back.
        throttle_time_ms: i32, "0+";
        /// Everybody whose quotas were to change.
        entries: Vec<AnsweredEntryData>, "0+";
    }

    /// One of them.
    pub struct AnsweredEntryData {
        /// Zero, or why nothing was changed.
        error_code: i16, "0+";
        /// What went wrong, in words; null when nothing did.
        error_message: Option<String>, "0+", nullable("0+"), abridged;
        /// Who it is.
        entity: Vec<EntityData>, "0+";
    }
}

pair!(AlterClientQuotas: AlterClientQuotasRequest, AlterClientQuotasResponse);
