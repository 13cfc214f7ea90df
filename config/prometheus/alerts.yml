# Alerts about the metrics of RaftActors (docs/reference/metrics.md). Name this file under rule_files in prometheus.yml.
# The labels cluster, namespace and job tell one Raft cluster from another. Those that your targets lack do no harm.
# The label severity is critical where calls fail or data is at risk now, and warning where the cluster still serves.
groups:
- name: raftactors
  rules:
  - alert: RaftStreamWithoutLeader   # no writes: are a majority of the nodes up, and do they reach each other?
    expr: max by (cluster, namespace, job, raftactors_stream_name) (raftactors_role{raftactors_role="leader"}) == 0
    for: 30s
    labels: { severity: critical }
  - alert: RaftMemberDown            # one alert for each node; its value is the number of streams that miss it
    expr: count by (cluster, namespace, job, raftactors_peer_id) (raftactors_peer_up == 0)
    for: 2m
    labels: { severity: warning }
  - alert: RaftEmptyDiskHealing      # find out why the node lost its data; event 1030 names it. A healing may be over between two scrapes
    expr: |
      group by (cluster, namespace, job) (
        increase(raftactors_healings_total[1h]) > 0 or (raftactors_healings_total > 0 unless raftactors_healings_total offset 1h))
    labels: { severity: warning }
  - alert: RaftMemberNotReady        # the health check or the page says why
    expr: raftactors_ready == 0
    for: 5m
    labels: { severity: warning }
  - alert: RaftPeerFarBehind         # one more loss may cost the majority
    expr: max by (cluster, namespace, job, raftactors_stream_name, raftactors_peer_id) (raftactors_peer_lag) > 10000
    for: 5m
    labels: { severity: warning }
  - alert: RaftLeaderChangesOften    # an overloaded machine or network, or timeouts that are too short; "*" is the sum of many streams
    expr: |
      max by (cluster, namespace, job, raftactors_stream_name)
        (increase(raftactors_leader_changes_total{raftactors_stream_name!~"(.*/)?[*]"}[15m])) > 3
    labels: { severity: warning }
  - alert: RaftJournalSlow           # every write waits for a majority of the disks
    expr: |
      histogram_quantile(0.99,
        sum by (cluster, namespace, job, raftactors_node_id, le) (rate(raftactors_journal_write_duration_seconds_bucket[5m]))) > 0.1
    for: 5m
    labels: { severity: warning }
  - alert: RaftAllNodesDown          # no node of a cluster exports metrics, so the alerts above are silent
    expr: |
      (group by (cluster, namespace, job) (last_over_time(raftactors_streams[1d]))
        unless group by (cluster, namespace, job) (raftactors_ready))
      or absent(raftactors_ready) unless on () last_over_time(raftactors_streams[1d])
    for: 1m
    labels: { severity: critical }
  - alert: RaftStreamDown            # the same for one declared stream; silence it after deleting one
    expr: |
      group by (cluster, namespace, job, raftactors_stream_name) (last_over_time(raftactors_ready{raftactors_stream_name!~".+/.+"}[1d]))
        unless group by (cluster, namespace, job, raftactors_stream_name) (raftactors_ready{raftactors_stream_name!~".+/.+"})
    for: 1m
    labels: { severity: critical }
  - alert: RaftStreamDown            # a catalog's streams are deleted all the time: one is down if its nodes are gone with it
    expr: |
      group by (cluster, namespace, job, raftactors_stream_name) (last_over_time(raftactors_ready{raftactors_stream_name=~".+/.+"}[1h]))
        unless group by (cluster, namespace, job, raftactors_stream_name) (
          last_over_time(raftactors_ready{raftactors_stream_name=~".+/.+"}[1h])
            and on (cluster, namespace, job, raftactors_node_id) raftactors_ready)
    for: 1m
    labels: { severity: critical, catalog: "true" }
  - alert: RaftStateDiverged         # members hold different states: see docs/reference/divergence.md
    expr: raftactors_state_diverged == 1
    labels: { severity: critical }
  - alert: RaftStateNotVerified      # a member has not matched the others for an hour: does it run another build?
    expr: |
      max by (cluster, namespace, job, raftactors_stream_name, raftactors_node_id) (raftactors_state_verified_index)
          < max by (cluster, namespace, job, raftactors_stream_name, raftactors_node_id) (raftactors_commit_index offset 1h)
        and on (cluster, namespace, job, raftactors_stream_name) raftactors_state_verified_index > 0
    for: 15m
    labels: { severity: warning }
  - alert: RaftMemberNeedsOperator   # 'raftactors status' gives the reason
    expr: raftactors_health{raftactors_health=~"failed|needs-upgrade|snapshot-mismatch|unreadable-storage|conflict"} == 1
    for: 5m
    labels: { severity: critical }
  - alert: RaftTimersOverdue         # the leader is overloaded, read-only or withholds a timer: see docs/guides/timers.md
    expr: max by (cluster, namespace, job, raftactors_stream_name) (raftactors_timers_overdue_seconds) > 60
    for: 5m
    labels: { severity: warning }
  - alert: RaftTimersNearLimit       # at max-timer-bytes, commands that schedule a timer are refused
    expr: |
      max by (cluster, namespace, job, raftactors_stream_name) (raftactors_timers_size_bytes)
        / min by (cluster, namespace, job, raftactors_stream_name) (raftactors_timers_limit_bytes) > 0.8
    for: 5m
    labels: { severity: warning }
  - alert: RaftKeysNearLimit         # at max-idempotency-bytes, commands with a new key are refused
    expr: |
      max by (cluster, namespace, job, raftactors_stream_name) (raftactors_keys_size_bytes)
        / min by (cluster, namespace, job, raftactors_stream_name) (raftactors_keys_limit_bytes) > 0.8
      or max by (cluster, namespace, job, raftactors_stream_name) (predict_linear(raftactors_keys_size_bytes[3m], 900))
        / min by (cluster, namespace, job, raftactors_stream_name) (raftactors_keys_limit_bytes) > 1
    for: 1m
    labels: { severity: warning }
    annotations:
      remedy: Shorten idempotency-key-retention, raise max-idempotency-bytes, or keep the state on disk.
  - alert: RaftReaderStuck           # its handler hangs, fails or is too slow, and the log is held for it
    expr: |
      group by (cluster, namespace, job, raftactors_stream_name, reader) (raftactors_reader_lag > 0)
        unless group by (cluster, namespace, job, raftactors_stream_name, reader) (resets(raftactors_reader_lag[5m]) > 0)
    for: 10m
    labels: { severity: warning }
  - alert: RaftReaderFailing         # its handler keeps throwing; the log has the exception
    expr: sum by (cluster, namespace, job, raftactors_stream_name, reader) (increase(raftactors_reader_failures_total[5m])) > 0
    for: 15m
    labels: { severity: warning }
  - alert: RaftLockLost              # a holder could not renew in time
    expr: sum by (cluster, namespace, job, instance) (increase(raftactors_locks_lost_total[10m])) > 0
    labels: { severity: warning }
  - alert: RaftCertificateExpiresSoon   # in 14 days; lower this for certificates that live for less than two months
    expr: min by (cluster, namespace, job, instance, certificate) (raftactors_certificate_expiry_seconds) < 14 * 86400
    for: 5m
    labels: { severity: warning }
  - alert: RaftMemberStalled         # a handler hangs, or reads fail for another cause; 'raftactors status' gives the reason
    expr: raftactors_health{raftactors_health="stalled"} == 1
    for: 30s
    labels: { severity: critical }
  - alert: RaftMemberDegraded        # writes, snapshots, copies, a reader, a leader service or a catalog's calls keep failing
    expr: |
      raftactors_health{raftactors_health="degraded"} == 1
        unless on (cluster, namespace, job, raftactors_stream_name, raftactors_node_id) raftactors_finalization_blocked == 1
    for: 2m
    labels: { severity: warning }
  - alert: RaftFinalizationBlocked   # deploy, start or remove that node, or roll back: until then new logic waits, and snapshots may
    expr: group by (cluster, namespace, job, raftactors_peer_id) (raftactors_finalization_blocked == 1)
    for: 15m
    labels: { severity: warning }
  - alert: RaftClientFailing         # the health check names the client and the reason
    expr: sum by (cluster, namespace, job, instance) (raftactors_clients_failing) > 0
    for: 1m
    labels: { severity: critical }
  - alert: RaftCommandsFailing       # a handler throws; the log has the exception. increase() alone misses a series' first failure
    expr: |
      group by (cluster, namespace, job, raftactors_stream_name) (
        increase(raftactors_command_failures_total[10m]) > 0
          or (raftactors_command_failures_total > 0 unless raftactors_command_failures_total offset 10m))
    labels: { severity: warning }
  - alert: RaftDiskLow               # free space before writes are refused
    expr: raftactors_disk_low == 1
    for: 5m
    labels: { severity: warning }
  - alert: RaftDiskFull              # on a majority of the nodes, this stops writes
    expr: raftactors_disk_full == 1
    labels: { severity: critical }
  - alert: RaftFilesNearLimit        # from 75 % on, new replicas with a state on disk may be refused: raise the limit
    expr: raftactors_files_open / raftactors_files_limit > 0.65
    for: 5m
    labels: { severity: warning }
  - alert: RaftBackupBehind          # the backup folder is full, slow or gone: with the disks, more than seconds of writes would be lost
    expr: raftactors_backup_age_seconds > 60
    for: 2m
    labels: { severity: critical }
  - alert: RaftNoBackups             # set Raft:BackupPath on this node
    expr: |
      group by (cluster, namespace, job, raftactors_node_id) (raftactors_role)
        unless on (cluster, namespace, job, raftactors_node_id) raftactors_backup_age_seconds
    for: 15m
    labels: { severity: warning }
