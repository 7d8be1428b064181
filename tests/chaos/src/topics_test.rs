//! Tests for parsing the output of `tidemark topics describe`.

use super::*;

const OUTPUT: &str = "Topic: tide\tTopicId: AAAA\tPartitionCount: 3\tReplicationFactor: 3\tConfigs: flush.messages=1\n\
                    \tTopic: tide\tPartition: 0\tLeader: 2\tReplicas: 2,3,1\tIsr: 2,3,1\n\
                    \tTopic: tide\tPartition: 1\tLeader: none\tReplicas: 3,1,2\tIsr: 1\n\
                    \tTopic: tide\tPartition: 2\tLeader: 1\tReplicas: 1,2,3\tIsr: 1,2\n";

#[test]
fn partition_lines_are_parsed() {
    let partitions = parse(OUTPUT).expect("valid output");
    assert_eq!(partitions.len(), 3);
    assert_eq!((partitions[0].leader, partitions[0].index), (Some(2), 0));
    assert_eq!(partitions[0].replicas, [2, 3, 1]);
    assert_eq!((partitions[1].leader, partitions[1].in_sync.as_slice()), (None, &[1][..]));
    assert_eq!(partitions.iter().map(Partition::is_healthy).collect::<Vec<_>>(), [true, false, false]);
}

#[test]
fn malformed_partition_line_is_rejected() {
    assert!(parse("\tTopic: tide\tPartition: x\tLeader: 2\tReplicas: 2\tIsr: 2\n").is_err());
    assert!(parse("\tTopic: tide\tPartition: 1\n").is_err());
    assert_eq!(parse("").expect("nothing"), []);
}

#[test]
fn summary_describes_only_ten_unhealthy_partitions() {
    let summary = summary(&parse(&OUTPUT.repeat(100)).expect("valid output"));
    assert!(summary.starts_with("200 of 300 partitions"), "{summary}");
    assert_eq!(summary.matches("topic:").count(), 10);
}
