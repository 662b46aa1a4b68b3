# Alert rules for Prometheus. Give each cluster its own job, with a name that starts with "synced".
# Each expression ends with a comparison, and a test checks that its left side has data.
groups:
  - name: synced
    rules:
      - alert: SyncedServerDown
        expr: up{job=~"synced.*"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: Prometheus cannot reach the server. Check its process, its log and the token.
      - alert: SyncedMajorityAtRisk
        expr: >-
          max by (job) (synced_cluster_servers)
          - sum by (job) (synced_state{state="ready"}) >= 2
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Two or more servers are not ready. Stop no other server until they are back.
      - alert: SyncedNoLeader
        expr: max by (job, group) (synced_raft_has_leader) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: No server knows a leader. Start a majority of the servers, or see `synced status`.
      - alert: SyncedServerFailed
        expr: synced_state{state=~"failed|stuck"} == 1
        labels: {severity: critical}
        annotations:
          summary: The server cannot write its log, or its thread is stuck. Check the disk, and restart it.
      - alert: SyncedServerNotReady
        expr: synced_state{state="ready"} == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The server is drained, cut off or still catching up. See its synced_state.
      # Only ready servers count, because one that is cut off sees no majority in any room.
      - alert: SyncedRoomWithoutMajority
        expr: >-
          max by (job, room) (synced_room_health
          and on (job, instance) synced_state{state="ready"} == 1) == 2
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Room {{ $labels.room }} has no majority. Restart its servers, or recover it as `synced status` says.
      - alert: SyncedRoomLacksCopy
        expr: >-
          max by (job, room) (synced_room_health
          and on (job, instance) synced_state{state="ready"} == 1) == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Room {{ $labels.room }} lacks a copy. Stop a server only if `synced status --can-stop` allows it.
      # A server's certificate has less than 30 days left, or a public one less than 7.
      - alert: SyncedCertificateExpires
        expr: >-
          ((synced_certificate_expiry_timestamp_seconds{certificate="server"} - time()) / 30
          or (synced_certificate_expiry_timestamp_seconds - time()) / 7) < 86400
        labels: {severity: warning}
        annotations:
          summary: The {{ $labels.certificate }} certificate expires soon. `synced status` says how to renew it.
      - alert: SyncedDiskAlmostFull
        expr: synced_disk_free_bytes < 1e9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The disk has less than 1 GB left, and the server fails once it is full. Free some space.
      - alert: SyncedRoomsWithoutLeader
        expr: min_over_time(synced_rooms{state="leaderless"}[2m]) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Loaded rooms elect no leader. See `synced status`, and check the load and the network.
      - alert: SyncedRoomDamaged
        expr: synced_rooms{state="damaged"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The server cannot use its copy of a room. See its log, and check the disk.
      - alert: SyncedReplicasDiffer
        expr: increase(synced_replica_mismatches_total[1h]) > 0
        labels: {severity: critical}
        annotations:
          summary: Copies of a room differed, which means bad memory or a bug. The log names the nodes.
      - alert: SyncedClockWrong
        expr: synced_clock_wrong == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: The wall clock is far from that of the other servers. Check its time service.
      - alert: SyncedLeaderUnstable
        expr: sum by (job) (increase(synced_raft_leaderships_lost_total[15m])) > 5
        labels: {severity: warning}
        annotations:
          summary: Leaders keep losing their majority. Reduce the load, or raise cluster.tick_us.
      - alert: SyncedOverloaded
        expr: avg_over_time(synced_overloaded[5m]) > 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The server lowers the detail for its players. Add servers.
      - alert: SyncedCommitsSlow
        expr: histogram_quantile(0.99, rate(synced_commit_duration_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: One commit in a hundred takes over 100 ms. Check the disks and the network between servers.
      # The added 10 packets per second keep an idle server quiet.
      - alert: SyncedPacketLoss
        expr: >-
          rate(synced_network_lost_packets_total[5m])
          / (rate(synced_network_sent_packets_total[5m]) + 10) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Over a tenth of the packets are lost. Check the server's network.
  # Only servers with an export have these metrics.
  - name: synced-export
    rules:
      - alert: SyncedExportFailing
        expr: rate(synced_export_failures_total[2m]) > 0
        for: 4m
        labels: {severity: warning}
        annotations:
          summary: The export cannot write. Repair its sink before the server's history runs out.
      - alert: SyncedExportHasGap
        expr: increase(synced_export_gaps_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: Events were lost before they were exported. Raise export.history_bytes.
