//! DescribeCluster (key 60), versions 0 to 2: lists the nodes of the cluster (KIP-700).
//!
//! Version 1 can list controllers (KIP-919), and 2 can include fenced brokers (KIP-1073).

use super::pair;

records::message! {
    /// The DescribeCluster request.
    pub struct DescribeClusterRequest("0-2", flexible "0+") {
        /// Whether to return the client's authorized operations on the cluster.
        include_cluster_authorized_operations: bool, "0+";
        /// The node type to list: 1 for brokers, 2 for controllers.
        endpoint_type: i8, "1+", default(1);
        /// Whether to include fenced brokers.
        include_fenced_brokers: bool, "2+";
    }

    /// The DescribeCluster response.
    pub struct DescribeClusterResponse("0-2", flexible "0+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Human-readable error details, or null.
        error_message: Option<String>, "0+", nullable("0+"), default_null, abridged;
        /// The node type that is listed: 1 for brokers, 2 for controllers.
        endpoint_type: i8, "1+", default(1);
        /// The id of the cluster.
        cluster_id: String, "0+";
        /// The node to which clients send controller requests; -1 for none.
        controller_id: i32, "0+", default(-1);
        /// The nodes.
        brokers: Vec<DescribeClusterBroker>, "0+";
        /// The client's authorized operations on the cluster, as a bit field; `i32::MIN` if omitted.
        cluster_authorized_operations: i32, "0+", default(-2_147_483_648);
    }

    /// One node.
    pub struct DescribeClusterBroker {
        /// Broker id.
        broker_id: i32, "0+";
        /// Host name.
        host: String, "0+";
        /// Port number.
        port: i32, "0+";
        /// Rack, if any.
        rack: Option<String>, "0+", nullable("0+"), default_null;
        /// Whether the broker is fenced.
        is_fenced: bool, "2+";
    }
}

pair!(DescribeCluster: DescribeClusterRequest, DescribeClusterResponse);
