//! DeleteShareGroupOffsets (key 92), version 0: deletes the state of topics in an empty share group
//! (KIP-932).

use super::pair;
use model::Uuid;

records::message! {
    /// The DeleteShareGroupOffsets request.
    pub struct DeleteShareGroupOffsetsRequest("0", flexible "0+") {
        /// Group id.
        group_id: String, "0+";
        /// The topics.
        topics: Vec<DeleteShareGroupOffsetsRequestTopic>, "0+";
    }

    /// One topic.
    pub struct DeleteShareGroupOffsetsRequestTopic {
        /// Topic name.
        topic_name: String, "0+";
    }

    /// The DeleteShareGroupOffsets response.
    pub struct DeleteShareGroupOffsetsResponse("0", flexible "0+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Human-readable error details, or null.
        error_message: Option<String>, "0+", nullable("0+"), default_null, abridged;
        /// The results by topic.
        responses: Vec<DeleteShareGroupOffsetsResponseTopic>, "0+";
    }

    /// One topic.
    pub struct DeleteShareGroupOffsetsResponseTopic {
        /// Topic name.
        topic_name: String, "0+";
        /// Topic id.
        topic_id: Uuid, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Human-readable error details, or null.
        error_message: Option<String>, "0+", nullable("0+"), default_null, abridged;
    }
}

pair!(DeleteShareGroupOffsets: DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsResponse);
