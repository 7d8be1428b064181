# Prometheus alert rules. They expect one scrape job for each cluster.
groups:
  - name: tidemark
    rules:
      - alert: TidemarkNodeDown
        expr: up == 0 and on (job) count by (job) (max_over_time(tidemark_build_info[1d]))
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Prometheus cannot scrape {{ $labels.instance }}."
          manual: docs/operate/alerts.md#tidemarknodedown
      - alert: TidemarkNoActiveController
        expr: min by (job) (tidemark_active_controller) < 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "A node has no active controller, so it cannot take part in a failover."
          manual: docs/operate/alerts.md#tidemarknoactivecontroller
      - alert: TidemarkOfflinePartitions
        expr: max by (job) (tidemark_partitions_offline) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} partitions have no leader."
          manual: docs/operate/alerts.md#tidemarkofflinepartitions
      - alert: TidemarkPartitionsUnderMinIsr
        expr: sum by (job) (tidemark_partitions_under_min_isr) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} partitions reject acks=all."
          manual: docs/operate/alerts.md#tidemarkpartitionsunderminisr
      # A partition whose replicas are all in sync is left out, because it is configured that way.
      - alert: TidemarkPartitionsAtMinIsr
        expr: sum by (job) (kafka_cluster_partition_atminisr * kafka_topic_partition_under_replicated_partition) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} partitions will reject acks=all if one more replica leaves the ISR."
          manual: docs/operate/alerts.md#tidemarkpartitionsatminisr
      - alert: TidemarkUnderReplicatedPartitions
        expr: sum by (job) (kafka_topic_partition_under_replicated_partition) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} partitions have a replica outside the ISR."
          manual: docs/operate/alerts.md#tidemarkunderreplicatedpartitions
      - alert: TidemarkFencedBrokers
        expr: max by (job) (tidemark_brokers_away) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} brokers are fenced or shutting down."
          manual: docs/operate/alerts.md#tidemarkfencedbrokers
      - alert: TidemarkConsumerLagGrows
        expr: |-
          sum by (job, consumergroup, topic) (kafka_consumergroup_lag)
            > 1000 + sum by (job, consumergroup, topic) (kafka_consumergroup_lag offset 15m)
          and on (job, consumergroup) kafka_consumergroup_members > 0
          unless on (job, consumergroup) label_replace(tidemark_share_group_lag, "consumergroup", "$1", "group", "(.*)")
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The lag of group {{ $labels.consumergroup }} on {{ $labels.topic }} keeps growing."
          manual: docs/operate/alerts.md#tidemarkconsumerlaggrows
      # A share group is a queue, so this also fires while it has no members.
      - alert: TidemarkShareGroupBacklogGrows
        expr: |-
          max by (job, group, topic) (tidemark_share_group_lag)
            > 1000 + max by (job, group, topic) (tidemark_share_group_lag offset 15m)
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The backlog of share group {{ $labels.group }} on {{ $labels.topic }} keeps growing."
          manual: docs/operate/alerts.md#tidemarksharegroupbackloggrows
      - alert: TidemarkStuckTransaction
        expr: max by (job) (tidemark_transaction_oldest_seconds) > 900
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "A transaction is older than the default transaction.max.timeout.ms."
          manual: docs/operate/alerts.md#tidemarkstucktransaction
      - alert: TidemarkReadCommittedBlocked
        expr: |-
          tidemark_partition_last_stable_offset_lag > 0
          and changes((kafka_topic_partition_current_offset - tidemark_partition_last_stable_offset_lag)[15m:1m]) == 0
        for: 17m
        labels: { severity: warning }
        annotations:
          summary: "The last stable offset of {{ $labels.topic }}-{{ $labels.partition }} does not advance."
          manual: docs/operate/alerts.md#tidemarkreadcommittedblocked
      - alert: TidemarkLogDirectoryOffline
        expr: tidemark_log_dir_offline > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: {{ $labels.directory }} is offline. Repair or replace its disk, and restart the node."
          manual: docs/operate/alerts.md#tidemarklogdirectoryoffline
      - alert: TidemarkLogDirectoryStalled
        expr: tidemark_log_dir_stalled > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: writes to {{ $labels.directory }} do not complete."
          manual: docs/operate/alerts.md#tidemarklogdirectorystalled
      - alert: TidemarkLogDirectoryFillingUp
        # TidemarkDiskAlmostFull predicts only the sum of a node's directories.
        expr: |-
          predict_linear(tidemark_log_dir_usable_bytes[1h], 4 * 3600) < 0
          unless (tidemark_log_dir_low > 0 or tidemark_log_dir_full > 0 or tidemark_log_dir_offline > 0)
          unless ignoring (directory) predict_linear(tidemark_disk_usable_bytes[1h], 4 * 3600) < 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: {{ $labels.directory }} is full within four hours at the current rate."
          manual: docs/operate/alerts.md#tidemarklogdirectoryfillingup
      - alert: TidemarkDiskFull
        expr: tidemark_disk_full > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: disk full. The broker rejects records for the partitions on it."
          manual: docs/operate/alerts.md#tidemarkdiskfull
      - alert: TidemarkDiskAlmostFull
        expr: |-
          (tidemark_disk_low > 0 or predict_linear(tidemark_disk_usable_bytes[1h], 4 * 3600) < 0)
          unless tidemark_disk_full > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: disk almost full, or full within four hours at the current rate."
          manual: docs/operate/alerts.md#tidemarkdiskalmostfull
      - alert: TidemarkReassignmentLacksSpace
        expr: tidemark_reassignment_paused_replicas > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has no space for {{ $value }} new replicas. Add space or cancel the reassignment."
          manual: docs/operate/alerts.md#tidemarkreassignmentlacksspace
      - alert: TidemarkBalancerBlocked
        expr: tidemark_balancer_blocked_replicas > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The balancer cannot move {{ $value }} lost or drained replicas. `tidemark cluster balance` names the cause."
          manual: docs/operate/alerts.md#tidemarkbalancerblocked
      - alert: TidemarkReplicasNotOpen
        expr: tidemark_replicas_not_open > 0
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has not opened the logs of {{ $value }} replicas."
          manual: docs/operate/alerts.md#tidemarkreplicasnotopen
      - alert: TidemarkCommittedRecordsSetAside
        expr: tidemark_set_aside_committed_bytes > 0 or tidemark_set_aside_waiting_replicas > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has committed records that their leader lacks. Its log names the partition."
          manual: docs/operate/alerts.md#tidemarkcommittedrecordssetaside
      - alert: TidemarkCorruptSegments
        expr: increase(tidemark_scrub_corrupt_segments_total[1h]) > 0 or increase(tidemark_segment_repair_bytes_total[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has found corrupt or missing segments. Its log says whether they are repaired."
          manual: docs/operate/alerts.md#tidemarkcorruptsegments
      - alert: TidemarkTieredStorageFails
        expr: tidemark_remote_store_failing > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot use the object store, so its disks can fill. `tidemark status` names the cause."
          manual: docs/operate/alerts.md#tidemarktieredstoragefails
      - alert: TidemarkRemoteReadsFail
        expr: rate(tidemark_remote_failed_reads_total[2m]) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot serve records from the object store. Its log names the object."
          manual: docs/operate/alerts.md#tidemarkremotereadsfail
      # A lag that stays the same is left out, because remote.copy.lag.ms and remote.copy.lag.bytes cause one.
      - alert: TidemarkRemoteCopyLagGrows
        expr: |-
          sum by (job, topic) (tidemark_remote_copy_lag_segments)
            > 1 + sum by (job, topic) (tidemark_remote_copy_lag_segments offset 30m)
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "More and more segments of {{ $labels.topic }} wait for their copy to the object store."
          manual: docs/operate/alerts.md#tidemarkremotecopylaggrows
      - alert: TidemarkSlowFsyncs
        expr: histogram_quantile(0.99, rate(tidemark_fsync_seconds_bucket[5m])) > 0.5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Over 1 % of the fsyncs on {{ $labels.instance }} take longer than 500 ms."
          manual: docs/operate/alerts.md#tidemarkslowfsyncs
      # Errors that clients cause, and those of an ordinary change of leader, are left out.
      - alert: TidemarkServerErrors
        expr: |-
          sum by (job, request, error) (rate(kafka_network_requestmetrics_errors_total{
            error=~"UNKNOWN_SERVER_ERROR|KAFKA_STORAGE_ERROR|REQUEST_TIMED_OUT|NOT_ENOUGH_REPLICAS.*|COORDINATOR_NOT_AVAILABLE"
          }[5m])) > 0.5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.request }} requests keep failing with {{ $labels.error }}."
          manual: docs/operate/alerts.md#tidemarkservererrors
      - alert: TidemarkFailedLogins
        expr: sum by (job) (rate(tidemark_failed_logins_total[5m])) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "TLS handshakes or SASL logins keep failing. The nodes' logs name the clients."
          manual: docs/operate/alerts.md#tidemarkfailedlogins
      - alert: TidemarkDeniedOperations
        expr: sum by (job) (rate(tidemark_denied_operations_total[5m])) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The authorizer keeps denying operations. The nodes' logs name the principals."
          manual: docs/operate/alerts.md#tidemarkdeniedoperations
      - alert: TidemarkCertificateExpires
        expr: tidemark_tls_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The certificate of listener {{ $labels.listener }} on {{ $labels.instance }} expires within 14 days."
          manual: docs/operate/alerts.md#tidemarkcertificateexpires
      - alert: TidemarkFileDescriptorsLow
        expr: process_open_fds / process_max_fds > 0.9 and on (job, instance) tidemark_build_info
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses over 90 % of its file descriptors."
          manual: docs/operate/alerts.md#tidemarkfiledescriptorslow
