//! DescribeClientQuotas (key 48), versions 0 to 1: which quotas hold for whom (KIP-546).
//!
//! Version 1 is the first flexible one.

use super::pair;

records::message! {
    /// Whose quotas.
    pub struct DescribeClientQuotasRequest("0-1", flexible "1+") {
        /// What they are to match, all at once.
        components: Vec<ComponentData>, "0+";
        /// Only quotas that name none but these kinds.
        strict: bool, "0+";
    }

    /// One condition.
    pub struct ComponentData {
        /// The kind of name: `user`, `client-id` or `ip`.
        entity_type: String, "0+";
        /// 0 for the name in `match_`, 1 for the default, 2 for any name.
        match_type: i8, "0+";
        /// The name; null when none is wanted.
        match_: Option<String>, "0+", nullable("0+");
    }

    /// The quotas.
    pub struct DescribeClientQuotasResponse("0-1", flexible "1+") {
        /// Milliseconds for which a quota held the answer back.
        throttle_time_ms: i32, "0+";
        /// Zero, or why there is nothing to tell.
        error_code: i16, "0+";
        /// What went wrong, in words; null when nothing did.
        error_message: Option<String>, "0+", nullable("0+"), abridged;
        /// Who has quotas; null with an error.
        entries: Option<Vec<EntryData>>, "0+", nullable("0+");
    }

    /// Somebody who has quotas.
    pub struct EntryData {
        /// Who it is: one name of each kind that matters.
        entity: Vec<EntityData>, "0+";
        /// The quotas.
        values: Vec<ValueData>, "0+";
    }

    /// One name.
    pub struct EntityData {
        /// Its kind.
        entity_type: String, "0+";
        /// The name; null for the default, which holds for all that have no quota of their own.
        entity_name: Option<String>, "0+", nullable("0+");
    }

    /// One quota.
    pub struct ValueData {
        /// Its name, `producer_byte_rate` for one.
        key: String, "0+";
        /// Its value.
        value: f64, "0+";
    }
}

pair!(DescribeClientQuotas: DescribeClientQuotasRequest, DescribeClientQuotasResponse);
