//! DeleteTopics (key 20), versions 1 to 6: deletes topics.
//!
//! Version 4 is the first flexible one, 5 adds error messages, and 6 also accepts topic ids (KIP-516).

use super::pair;
use model::Uuid;

records::message! {
    /// The topics to delete: `topics` from version 6 on, `topic_names` before.
    pub struct DeleteTopicsRequest("1-6", flexible "4+") {
        /// Topics by name or by id.
        topics: Vec<DeleteTopicState>, "6+";
        /// Topics by name.
        topic_names: Vec<String>, "0-5", ignorable;
        /// Request timeout, in milliseconds.
        timeout_ms: i32, "0+";
    }

    /// One topic in the request.
    pub struct DeleteTopicState {
        /// Topic name; null to delete by id.
        name: Option<String>, "6+", nullable("6+"), default_null;
        /// Topic id; zero to delete by name.
        topic_id: Uuid, "6+";
    }

    /// The DeleteTopics response.
    pub struct DeleteTopicsResponse("1-6", flexible "4+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "1+", ignorable;
        /// The topics.
        responses: Vec<DeletableTopicResult>, "0+";
    }

    /// One topic in the response.
    pub struct DeletableTopicResult {
        /// Topic name; null if the request gave an unknown topic id.
        name: Option<String>, "0+", nullable("6+");
        /// Topic id.
        topic_id: Uuid, "6+", ignorable;
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Human-readable error details, or null.
        error_message: Option<String>, "5+", nullable("5+"), default_null, ignorable, abridged;
    }
}

pair!(DeleteTopics: DeleteTopicsRequest, DeleteTopicsResponse);
