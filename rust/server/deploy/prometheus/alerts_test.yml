# Run with: promtool test rules alerts_test.yml
# Each case also has a healthy server, which must not raise the alert.
rule_files: [alerts.yml]
tests:
  - input_series:
      - {series: 'up{job="synced", instance="a"}', values: 0x20}
      - {series: 'up{job="synced", instance="b"}', values: 1x20}
    alert_rule_test:
      - alertname: SyncedServerDown
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: synced, instance: a}
            exp_annotations:
              summary: Prometheus cannot reach the server. Check its process, its log and the token.
  - input_series:
      - {series: 'synced_cluster_servers{job="synced", instance="a"}', values: 5x20}
      - {series: 'synced_state{job="synced", instance="a", state="ready"}', values: 1x20}
      - {series: 'synced_state{job="synced", instance="b", state="ready"}', values: 1x20}
      - {series: 'synced_state{job="synced", instance="c", state="ready"}', values: 1x20}
      - {series: 'synced_cluster_servers{job="synced-2"}', values: 3x20}
      - {series: 'synced_state{job="synced-2", instance="a", state="ready"}', values: 1x20}
      - {series: 'synced_state{job="synced-2", instance="b", state="ready"}', values: 1x20}
    alert_rule_test:
      - alertname: SyncedMajorityAtRisk
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: critical, job: synced}
            exp_annotations:
              summary: Two or more servers are not ready. Stop no other server until they are back.
  - input_series:
      - {series: 'synced_raft_has_leader{job="synced", instance="a", group="directory"}', values: 0x20}
      - {series: 'synced_raft_has_leader{job="synced", instance="b", group="directory"}', values: 0x20}
      - {series: 'synced_raft_has_leader{job="synced", instance="a", group="default_room"}', values: 0x20}
      - {series: 'synced_raft_has_leader{job="synced", instance="b", group="default_room"}', values: 1x20}
    alert_rule_test:
      - alertname: SyncedNoLeader
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: critical, job: synced, group: directory}
            exp_annotations:
              summary: No server knows a leader. Start a majority of the servers, or see `synced status`.
  - input_series:
      - {series: 'synced_state{job="synced", instance="a", state="failed"}', values: 1x20}
      - {series: 'synced_state{job="synced", instance="b", state="failed"}', values: 0x20}
    alert_rule_test:
      - alertname: SyncedServerFailed
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: critical, job: synced, instance: a, state: failed}
            exp_annotations:
              summary: The server cannot write its log, or its thread is stuck. Check the disk, and restart it.
  - input_series:
      - {series: 'synced_state{job="synced", instance="a", state="ready"}', values: 0x20}
      - {series: 'synced_state{job="synced", instance="b", state="ready"}', values: 0x5 1x15}
    alert_rule_test:
      - alertname: SyncedServerNotReady
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: synced, instance: a, state: ready}
            exp_annotations:
              summary: The server is drained, cut off or still catching up. See its synced_state.
  - input_series:
      - {series: 'synced_rooms{job="synced", instance="a", state="leaderless"}', values: 2x20}
      - {series: 'synced_rooms{job="synced", instance="b", state="leaderless"}', values: 0x14 1 0x5}
    alert_rule_test:
      - alertname: SyncedRoomsWithoutLeader
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: critical, job: synced, instance: a, state: leaderless}
            exp_annotations:
              summary: Loaded rooms elect no leader. See `synced status`, and check the load and the network.
  - input_series:
      - {series: 'synced_rooms{job="synced", instance="a", state="damaged"}', values: 1x20}
      - {series: 'synced_rooms{job="synced", instance="b", state="damaged"}', values: 0x20}
    alert_rule_test:
      - alertname: SyncedRoomDamaged
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: synced, instance: a, state: damaged}
            exp_annotations:
              summary: The server cannot use its copy of a room. See its log, and check the disk.
  - input_series:
      - {series: 'synced_replica_mismatches_total{job="synced", instance="a"}', values: 0x5 1x15}
      - {series: 'synced_replica_mismatches_total{job="synced", instance="b"}', values: 0x20}
    alert_rule_test:
      - alertname: SyncedReplicasDiffer
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: critical, job: synced, instance: a}
            exp_annotations:
              summary: Copies of a room differed, which means bad memory or a bug. The log names the nodes.
  - input_series:
      - {series: 'synced_clock_wrong{job="synced", instance="a"}', values: 1x20}
      - {series: 'synced_clock_wrong{job="synced", instance="b"}', values: 0x20}
    alert_rule_test:
      - alertname: SyncedClockWrong
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: synced, instance: a}
            exp_annotations:
              summary: The wall clock is far from that of the other servers. Check its time service.
  - input_series:
      - {series: 'synced_raft_leaderships_lost_total{job="synced", instance="a"}', values: 0+1x20}
      - {series: 'synced_raft_leaderships_lost_total{job="synced", instance="b"}', values: 0x20}
    alert_rule_test:
      - alertname: SyncedLeaderUnstable
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: synced}
            exp_annotations:
              summary: Leaders keep losing their majority. Reduce the load, or raise cluster.tick_us.
  - input_series:
      - {series: 'synced_overloaded{job="synced", instance="a"}', values: 1x20}
      - {series: 'synced_overloaded{job="synced", instance="b"}', values: 0x20}
    alert_rule_test:
      - alertname: SyncedOverloaded
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: synced, instance: a}
            exp_annotations:
              summary: The server lowers the detail for its players. Add servers.
  - input_series:
      - {series: 'synced_commit_duration_seconds_bucket{job="synced", instance="a", le="0.1"}', values: 0+90x20}
      - {series: 'synced_commit_duration_seconds_bucket{job="synced", instance="b", le="0.1"}', values: 0+100x20}
      - {series: 'synced_commit_duration_seconds_bucket{job="synced", instance="a", le="0.25"}', values: 0+100x20}
      - {series: 'synced_commit_duration_seconds_bucket{job="synced", instance="b", le="0.25"}', values: 0+100x20}
      - {series: 'synced_commit_duration_seconds_bucket{job="synced", instance="a", le="+Inf"}', values: 0+100x20}
      - {series: 'synced_commit_duration_seconds_bucket{job="synced", instance="b", le="+Inf"}', values: 0+100x20}
    alert_rule_test:
      - alertname: SyncedCommitsSlow
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: synced, instance: a}
            exp_annotations:
              summary: One commit in a hundred takes over 100 ms. Check the disks and the network between servers.
  - input_series:
      - {series: 'synced_network_lost_packets_total{job="synced", instance="a", endpoint="players"}', values: 0+1200x20}
      - {series: 'synced_network_lost_packets_total{job="synced", instance="b", endpoint="players"}', values: 0+60x20}
      - {series: 'synced_network_sent_packets_total{job="synced", instance="a", endpoint="players"}', values: 0+6000x20}
      - {series: 'synced_network_sent_packets_total{job="synced", instance="b", endpoint="players"}', values: 0+6000x20}
    alert_rule_test:
      - alertname: SyncedPacketLoss
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: synced, instance: a, endpoint: players}
            exp_annotations:
              summary: Over a tenth of the packets are lost. Check the server's network.
  - input_series:
      - {series: 'synced_export_failures_total{job="synced", instance="a", sink="redis"}', values: 0+200x20}
      - {series: 'synced_export_failures_total{job="synced", instance="a", sink="files"}', values: 3x20}
      - {series: 'synced_export_gaps_total{job="synced", instance="a", sink="redis"}', values: 0x10 1x10}
      - {series: 'synced_export_gaps_total{job="synced", instance="a", sink="files"}', values: 0x20}
    alert_rule_test:
      - alertname: SyncedExportFailing
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: synced, instance: a, sink: redis}
            exp_annotations:
              summary: The export cannot write. Repair its sink before the server's history runs out.
      - alertname: SyncedExportHasGap
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: synced, instance: a, sink: redis}
            exp_annotations:
              summary: Events were lost before they were exported. Raise export.history_bytes.
  - input_series:
      - {series: 'synced_state{job="synced", instance="a", state="ready"}', values: 1x20}
      - {series: 'synced_state{job="synced", instance="b", state="ready"}', values: 0x20}
      - {series: 'synced_room_health{job="synced", instance="a", room="default"}', values: 0x20}
      - {series: 'synced_room_health{job="synced", instance="b", room="default"}', values: 2x20}
      - {series: 'synced_room_health{job="synced", instance="a", room="KWDMXB"}', values: 2x20}
      - {series: 'synced_room_health{job="synced", instance="a", room="BXMDWK"}', values: 1x20}
      - {series: 'synced_disk_free_bytes{job="synced", instance="a"}', values: 500000000x20}
      - {series: 'synced_disk_free_bytes{job="synced", instance="b"}', values: 5000000000x20}
    alert_rule_test:
      - alertname: SyncedRoomWithoutMajority
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: critical, job: synced, room: KWDMXB}
            exp_annotations:
              summary: Room KWDMXB has no majority. Restart its servers, or recover it as `synced status` says.
      - alertname: SyncedRoomLacksCopy
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: synced, room: BXMDWK}
            exp_annotations:
              summary: Room BXMDWK lacks a copy. Stop a server only if `synced status --can-stop` allows it.
      - alertname: SyncedDiskAlmostFull
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: synced, instance: a}
            exp_annotations:
              summary: The disk has less than 1 GB left, and the server fails once it is full. Free some space.
  - input_series:
      - {series: 'synced_certificate_expiry_timestamp_seconds{instance="a", certificate="server"}', values: 2505600x5}
      - {series: 'synced_certificate_expiry_timestamp_seconds{instance="a", certificate="public"}', values: 691200x5}
      - {series: 'synced_certificate_expiry_timestamp_seconds{instance="b", certificate="server"}', values: 2678400x5}
      - {series: 'synced_certificate_expiry_timestamp_seconds{instance="b", certificate="public"}', values: 518400x5}
    alert_rule_test:
      - alertname: SyncedCertificateExpires
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, certificate: server}
            exp_annotations:
              summary: The server certificate expires soon. `synced status` says how to renew it.
          - exp_labels: {severity: warning, instance: b, certificate: public}
            exp_annotations:
              summary: The public certificate expires soon. `synced status` says how to renew it.
