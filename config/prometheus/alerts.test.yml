# Run with: promtool test rules alerts.test.yml
# AlertsSpec does that. ExportedSeriesSpec compares the names and labels of these series with what a node exports.
rule_files: [alerts.yml]
tests:
- name: a member of a quiet stream restarts, and later dies
  interval: 1m
  input_series:
  - series: 'raftactors_peer_up{job="shop", raftactors_stream_name="orders", raftactors_node_id="1", raftactors_peer_id="3"}'
    values: 1 1 0 1 1 0x10
  - series: 'raftactors_peer_up{job="shop", raftactors_stream_name="stock", raftactors_node_id="2", raftactors_peer_id="3"}'
    values: 1 1 0 1 1 0x10
  - series: 'raftactors_peer_up{job="shop", raftactors_stream_name="orders", raftactors_node_id="1", raftactors_peer_id="2"}'
    values: 1x15
  - series: 'raftactors_peer_lag{job="shop", raftactors_stream_name="orders", raftactors_node_id="1", raftactors_peer_id="3"}'
    values: 0x15
  - series: 'raftactors_peer_up{job="bank", raftactors_stream_name="orders", raftactors_node_id="1", raftactors_peer_id="3"}'
    values: 1x15
  alert_rule_test:
  - { eval_time: 4m, alertname: RaftMemberDown }
  - eval_time: 8m
    alertname: RaftMemberDown
    exp_alerts:
    - exp_labels: { severity: warning, job: shop, raftactors_peer_id: "3" }
  - { eval_time: 15m, alertname: RaftPeerFarBehind }

- name: the leader of another cluster hides no outage
  interval: 1m
  input_series:
  - series: 'raftactors_role{job="shop", raftactors_stream_name="orders", raftactors_node_id="1", raftactors_role="leader"}'
    values: 1 1 0x10
  - series: 'raftactors_role{job="shop", raftactors_stream_name="orders", raftactors_node_id="2", raftactors_role="leader"}'
    values: 0x12
  - series: 'raftactors_role{job="bank", raftactors_stream_name="orders", raftactors_node_id="1", raftactors_role="leader"}'
    values: 1x12
  - series: 'raftactors_role{job="bank", raftactors_stream_name="orders", raftactors_node_id="2", raftactors_role="leader"}'
    values: 0x12
  - series: 'raftactors_role{job="shop", namespace="test", raftactors_stream_name="orders", raftactors_node_id="1", raftactors_role="leader"}'
    values: 1x12
  - series: 'raftactors_ready{job="shop", raftactors_stream_name="orders", raftactors_node_id="1"}'
    values: 1 1 0x10
  alert_rule_test:
  - { eval_time: 1m, alertname: RaftStreamWithoutLeader }
  - eval_time: 3m
    alertname: RaftStreamWithoutLeader
    exp_alerts:
    - exp_labels: { severity: critical, job: shop, raftactors_stream_name: orders }
  - { eval_time: 6m, alertname: RaftMemberNotReady }
  - eval_time: 7m
    alertname: RaftMemberNotReady
    exp_alerts:
    - exp_labels: { severity: warning, job: shop, raftactors_stream_name: orders, raftactors_node_id: "1" }

- name: first one stream disappears, then its cluster, then the other
  interval: 1m
  input_series:
  - series: 'raftactors_ready{job="shop", raftactors_stream_name="stock", raftactors_node_id="1"}'
    values: 1x5 stale
  - series: 'raftactors_ready{job="shop", raftactors_stream_name="orders", raftactors_node_id="1"}'
    values: 1x10 stale
  - series: 'raftactors_streams{job="shop", raftactors_node_id="1", raftactors_health="healthy"}'
    values: 1x10 stale
  - series: 'raftactors_ready{job="bank", raftactors_stream_name="stock", raftactors_node_id="1"}'
    values: 1x15 stale
  - series: 'raftactors_streams{job="bank", raftactors_node_id="1", raftactors_health="healthy"}'
    values: 1x15 stale
  alert_rule_test:
  - { eval_time: 5m, alertname: RaftStreamDown }
  - eval_time: 8m
    alertname: RaftStreamDown
    exp_alerts:
    - exp_labels: { severity: critical, job: shop, raftactors_stream_name: stock }
  - { eval_time: 8m, alertname: RaftAllNodesDown }
  - eval_time: 13m
    alertname: RaftAllNodesDown
    exp_alerts:
    - exp_labels: { severity: critical, job: shop }
  - eval_time: 18m
    alertname: RaftAllNodesDown
    exp_alerts:
    - exp_labels: { severity: critical, job: shop }
    - exp_labels: { severity: critical, job: bank }

- name: no node has ever been seen
  interval: 1m
  input_series:
  - { series: 'up{job="shop"}', values: 0x5 }
  alert_rule_test:
  - eval_time: 2m
    alertname: RaftAllNodesDown
    exp_alerts:
    - exp_labels: { severity: critical }

- name: one tenant is deleted, and another is gone with its nodes
  interval: 1m
  input_series:
  - series: 'raftactors_ready{job="shop", raftactors_stream_name="accounts", raftactors_node_id="1"}'
    values: 1x15
  - series: 'raftactors_ready{job="shop", raftactors_stream_name="accounts/deleted", raftactors_node_id="1"}'
    values: 1x2 stale
  - series: 'raftactors_ready{job="shop", raftactors_stream_name="accounts/deleted", raftactors_node_id="2"}'
    values: 1x2 stale
  - series: 'raftactors_ready{job="shop", raftactors_stream_name="accounts/degraded", raftactors_node_id="1"}'
    values: 1x15
  - series: 'raftactors_ready{job="shop", raftactors_stream_name="accounts/degraded", raftactors_node_id="2"}'
    values: 1x8 stale
  - series: 'raftactors_ready{job="shop", raftactors_stream_name="accounts/down", raftactors_node_id="2"}'
    values: 1x8 stale
  alert_rule_test:
  - { eval_time: 8m, alertname: RaftStreamDown }
  - eval_time: 11m
    alertname: RaftStreamDown
    exp_alerts:
    - exp_labels: { severity: critical, job: shop, raftactors_stream_name: accounts/down, catalog: "true" }

- name: slow members, beside a busy cluster that is well
  interval: 1m
  input_series:
  - series: 'raftactors_peer_lag{job="shop", raftactors_stream_name="orders", raftactors_node_id="1", raftactors_peer_id="2"}'
    values: 20000x10
  - series: 'raftactors_peer_lag{job="bank", raftactors_stream_name="orders", raftactors_node_id="1", raftactors_peer_id="2"}'
    values: 5x10
  - series: 'raftactors_leader_changes_total{job="shop", raftactors_stream_name="orders", raftactors_node_id="1"}'
    values: 0+1x10
  - series: 'raftactors_leader_changes_total{job="shop", raftactors_stream_name="accounts/*", raftactors_node_id="1"}'
    values: 0+9x10
  - series: 'raftactors_leader_changes_total{job="bank", raftactors_stream_name="orders", raftactors_node_id="1"}'
    values: 1x10
  - series: 'raftactors_journal_write_duration_seconds_bucket{job="shop", raftactors_stream_name="orders", raftactors_node_id="1", le="0.1"}'
    values: 0x10
  - series: 'raftactors_journal_write_duration_seconds_bucket{job="shop", raftactors_stream_name="orders", raftactors_node_id="1", le="+Inf"}'
    values: 0+10x10
  - series: 'raftactors_journal_write_duration_seconds_bucket{job="shop", raftactors_stream_name="orders", raftactors_node_id="1", le="0.25"}'
    values: 0+10x10
  - series: 'raftactors_journal_write_duration_seconds_bucket{job="bank", raftactors_stream_name="orders", raftactors_node_id="1", le="0.1"}'
    values: 0+100000x10
  - series: 'raftactors_journal_write_duration_seconds_bucket{job="bank", raftactors_stream_name="orders", raftactors_node_id="1", le="0.25"}'
    values: 0+100000x10
  - series: 'raftactors_journal_write_duration_seconds_bucket{job="bank", raftactors_stream_name="orders", raftactors_node_id="1", le="+Inf"}'
    values: 0+100000x10
  alert_rule_test:
  - eval_time: 6m
    alertname: RaftPeerFarBehind
    exp_alerts:
    - exp_labels: { severity: warning, job: shop, raftactors_stream_name: orders, raftactors_peer_id: "2" }
  - { eval_time: 1m, alertname: RaftLeaderChangesOften }
  - eval_time: 10m
    alertname: RaftLeaderChangesOften
    exp_alerts:
    - exp_labels: { severity: warning, job: shop, raftactors_stream_name: orders }
  - eval_time: 10m
    alertname: RaftJournalSlow
    exp_alerts:
    - exp_labels: { severity: warning, job: shop, raftactors_node_id: "1" }

- name: members that need an operator
  interval: 1m
  input_series:
  - series: 'raftactors_state_diverged{job="shop", raftactors_stream_name="orders", raftactors_node_id="2"}'
    values: 0 0 1
  - series: 'raftactors_health{job="shop", raftactors_stream_name="orders", raftactors_node_id="1", raftactors_health="needs-upgrade"}'
    values: 1x10
  - series: 'raftactors_health{job="shop", raftactors_stream_name="orders", raftactors_node_id="1", raftactors_health="failed"}'
    values: 0x10
  - series: 'raftactors_commit_index{job="shop", raftactors_stream_name="orders", raftactors_node_id="1"}'
    values: 1+1x90
  - series: 'raftactors_commit_index{job="shop", raftactors_stream_name="orders", raftactors_node_id="2"}'
    values: 1+1x90
  - series: 'raftactors_state_verified_index{job="shop", raftactors_stream_name="orders", raftactors_node_id="1"}'
    values: 0+1x90
  - series: 'raftactors_state_verified_index{job="shop", raftactors_stream_name="orders", raftactors_node_id="2"}'
    values: 0x90
  alert_rule_test:
  - { eval_time: 1m, alertname: RaftStateDiverged }
  - eval_time: 2m
    alertname: RaftStateDiverged
    exp_alerts:
    - exp_labels: { severity: critical, job: shop, raftactors_stream_name: orders, raftactors_node_id: "2" }
  - eval_time: 6m
    alertname: RaftMemberNeedsOperator
    exp_alerts:
    - exp_labels: { severity: critical, job: shop, raftactors_stream_name: orders, raftactors_node_id: "1", raftactors_health: needs-upgrade }
  - { eval_time: 50m, alertname: RaftStateNotVerified }
  - eval_time: 80m
    alertname: RaftStateNotVerified
    exp_alerts:
    - exp_labels: { severity: warning, job: shop, raftactors_stream_name: orders, raftactors_node_id: "2" }

- name: timers and keys
  interval: 1m
  input_series:
  - series: 'raftactors_timers_overdue_seconds{job="shop", raftactors_stream_name="orders", raftactors_node_id="1"}'
    values: 0+60x20
  - series: 'raftactors_timers_overdue_seconds{job="shop", raftactors_stream_name="orders", raftactors_node_id="2"}'
    values: 0x20
  - series: 'raftactors_timers_size_bytes{job="shop", raftactors_stream_name="orders", raftactors_node_id="1"}'
    values: 70+2x20
  - series: 'raftactors_timers_limit_bytes{job="shop", raftactors_stream_name="orders", raftactors_node_id="1"}'
    values: 100x20
  - series: 'raftactors_keys_size_bytes{job="shop", raftactors_stream_name="orders", raftactors_node_id="1"}'
    values: 70+2x20
  - series: 'raftactors_keys_limit_bytes{job="shop", raftactors_stream_name="orders", raftactors_node_id="1"}'
    values: 100x20
  - series: 'raftactors_keys_size_bytes{job="bank", raftactors_stream_name="orders", raftactors_node_id="1"}'
    values: 90x20
  - series: 'raftactors_keys_limit_bytes{job="bank", raftactors_stream_name="orders", raftactors_node_id="1"}'
    values: 1000x20
  alert_rule_test:
  - { eval_time: 5m, alertname: RaftTimersOverdue }
  - eval_time: 8m
    alertname: RaftTimersOverdue
    exp_alerts:
    - exp_labels: { severity: warning, job: shop, raftactors_stream_name: orders }
  - { eval_time: 8m, alertname: RaftTimersNearLimit }
  - eval_time: 12m
    alertname: RaftTimersNearLimit
    exp_alerts:
    - exp_labels: { severity: warning, job: shop, raftactors_stream_name: orders }
  - { eval_time: 1m, alertname: RaftKeysNearLimit }
  - eval_time: 12m
    alertname: RaftKeysNearLimit
    exp_alerts:
    - exp_labels: { severity: warning, job: shop, raftactors_stream_name: orders }
      exp_annotations: &remedy
        remedy: Shorten idempotency-key-retention, raise max-idempotency-bytes, or keep the state on disk.

- name: keys that fill their table in ten minutes
  interval: 1m
  input_series:
  - series: 'raftactors_keys_size_bytes{job="shop", raftactors_stream_name="orders", raftactors_node_id="1"}'
    values: 0+10x10
  - series: 'raftactors_keys_limit_bytes{job="shop", raftactors_stream_name="orders", raftactors_node_id="1"}'
    values: 100x10
  alert_rule_test:
  - eval_time: 3m
    alertname: RaftKeysNearLimit
    exp_alerts:
    - exp_labels: { severity: warning, job: shop, raftactors_stream_name: orders }
      exp_annotations: *remedy

- name: a rollout that is slow, and then stays blocked by one node
  interval: 1m
  input_series:
  - series: 'raftactors_finalization_blocked{job="shop", raftactors_stream_name="orders", raftactors_node_id="1", raftactors_peer_id="2"}'
    values: 1x5 0x15
  - series: 'raftactors_finalization_blocked{job="shop", raftactors_stream_name="orders", raftactors_node_id="1", raftactors_peer_id="3"}'
    values: 1x20
  - series: 'raftactors_health{job="shop", raftactors_stream_name="orders", raftactors_node_id="1", raftactors_health="degraded"}'
    values: 1x20
  alert_rule_test:
  - { eval_time: 10m, alertname: RaftFinalizationBlocked }
  - { eval_time: 10m, alertname: RaftMemberDegraded }
  - eval_time: 16m
    alertname: RaftFinalizationBlocked
    exp_alerts:
    - exp_labels: { severity: warning, job: shop, raftactors_peer_id: "3" }

- name: readers that are stuck, also across a failover, and readers that are not
  interval: 1m
  input_series:
  - series: 'raftactors_reader_lag{job="shop", raftactors_stream_name="orders", raftactors_node_id="1", reader="hangs"}'
    values: 0 1x5 stale
  - series: 'raftactors_reader_lag{job="shop", raftactors_stream_name="orders", raftactors_node_id="2", reader="hangs"}'
    values: _x7 1x15
  - series: 'raftactors_reader_lag{job="shop", raftactors_stream_name="orders", raftactors_node_id="1", reader="fails"}'
    values: 0+50x20
  - series: 'raftactors_reader_lag{job="shop", raftactors_stream_name="orders", raftactors_node_id="1", reader="idle"}'
    values: 0x20
  - series: 'raftactors_reader_lag{job="shop", raftactors_stream_name="orders", raftactors_node_id="1", reader="catches-up"}'
    values: 9000-100x20
  - series: 'raftactors_reader_lag{job="shop", raftactors_stream_name="orders", raftactors_node_id="1", reader="busy"}'
    values: 3 9 2 2 7 1 4 8 3 3 9 2 2 7 1 4 8 3 5 6 2
  - series: 'raftactors_reader_failures_total{job="shop", raftactors_stream_name="orders", raftactors_node_id="1", reader="fails"}'
    values: 0+2x20
  - series: 'raftactors_reader_failures_total{job="shop", raftactors_stream_name="orders", raftactors_node_id="1", reader="busy"}'
    values: 0 3x20
  alert_rule_test:
  - { eval_time: 9m, alertname: RaftReaderStuck }
  - eval_time: 12m
    alertname: RaftReaderStuck
    exp_alerts:
    - exp_labels: { severity: warning, job: shop, raftactors_stream_name: orders, reader: hangs }
    - exp_labels: { severity: warning, job: shop, raftactors_stream_name: orders, reader: fails }
  - { eval_time: 12m, alertname: RaftReaderFailing }
  - eval_time: 18m
    alertname: RaftReaderFailing
    exp_alerts:
    - exp_labels: { severity: warning, job: shop, raftactors_stream_name: orders, reader: fails }

- name: one node loses locks
  interval: 1m
  input_series:
  - series: 'raftactors_locks_lost_total{job="shop", instance="a", raftactors_system_name="shop"}'
    values: 0x15 2x20
  - series: 'raftactors_locks_lost_total{job="shop", instance="b", raftactors_system_name="shop"}'
    values: 1x35
  alert_rule_test:
  - { eval_time: 14m, alertname: RaftLockLost }
  - eval_time: 17m
    alertname: RaftLockLost
    exp_alerts:
    - exp_labels: { severity: warning, job: shop, instance: a }
  - { eval_time: 30m, alertname: RaftLockLost }

- name: a certificate nears its end and is renewed, and an authority has expired
  interval: 1m
  input_series:
  - series: 'raftactors_certificate_expiry_seconds{job="shop", instance="a", certificate="node"}'
    values: 1209900-60x15 7776000-60x10
  - series: 'raftactors_certificate_expiry_seconds{job="shop", instance="a", certificate="authority"}'
    values: 300000000x26
  - series: 'raftactors_certificate_expiry_seconds{job="shop", instance="b", certificate="authority"}'
    values: _x18 -5-60x8
  alert_rule_test:
  - { eval_time: 9m, alertname: RaftCertificateExpiresSoon }
  - eval_time: 12m
    alertname: RaftCertificateExpiresSoon
    exp_alerts:
    - exp_labels: { severity: warning, job: shop, instance: a, certificate: node }
  - eval_time: 25m
    alertname: RaftCertificateExpiresSoon
    exp_alerts:
    - exp_labels: { severity: warning, job: shop, instance: b, certificate: authority }

- name: a member stalls for a moment and later for good, another is degraded, and a client fails
  interval: 1m
  input_series:
  - series: 'raftactors_health{job="shop", raftactors_stream_name="orders", raftactors_node_id="1", raftactors_health="stalled"}'
    values: 0 1 0 0 1x6
  - series: 'raftactors_health{job="shop", raftactors_stream_name="orders", raftactors_node_id="2", raftactors_health="degraded"}'
    values: 0 1 1 0 1x6
  - series: 'raftactors_clients_failing{job="shop", instance="web", raftactors_system_name="shop"}'
    values: 0 1 0 0 2x6
  alert_rule_test:
  - { eval_time: 1m, alertname: RaftMemberStalled }
  - { eval_time: 2m, alertname: RaftMemberDegraded }
  - { eval_time: 1m, alertname: RaftClientFailing }
  - eval_time: 5m
    alertname: RaftMemberStalled
    exp_alerts:
    - exp_labels: { severity: critical, job: shop, raftactors_stream_name: orders, raftactors_node_id: "1", raftactors_health: stalled }
  - eval_time: 6m
    alertname: RaftMemberDegraded
    exp_alerts:
    - exp_labels: { severity: warning, job: shop, raftactors_stream_name: orders, raftactors_node_id: "2", raftactors_health: degraded }
  - eval_time: 5m
    alertname: RaftClientFailing
    exp_alerts:
    - exp_labels: { severity: critical, job: shop, instance: web }

- name: the first command of a stream throws, and much later another
  interval: 1m
  input_series:
  - series: 'raftactors_command_failures_total{job="shop", raftactors_stream_name="orders", raftactors_node_id="1"}'
    values: _x5 1x20 2x20
  - series: 'raftactors_command_failures_total{job="shop", raftactors_stream_name="orders", raftactors_node_id="2"}'
    values: _x5 1x20 2x20
  alert_rule_test:
  - eval_time: 6m
    alertname: RaftCommandsFailing
    exp_alerts:
    - exp_labels: { severity: warning, job: shop, raftactors_stream_name: orders }
  - { eval_time: 20m, alertname: RaftCommandsFailing }
  - eval_time: 28m
    alertname: RaftCommandsFailing
    exp_alerts:
    - exp_labels: { severity: warning, job: shop, raftactors_stream_name: orders }
  - { eval_time: 40m, alertname: RaftCommandsFailing }

- name: a disk fills up, and tenants take the file descriptors
  interval: 1m
  input_series:
  - series: 'raftactors_disk_low{job="shop", raftactors_node_id="1", folder="journal"}'
    values: 0 0 1x15
  - series: 'raftactors_disk_full{job="shop", raftactors_node_id="1", folder="journal"}'
    values: 0x10 1x6
  - series: 'raftactors_files_open{job="shop", raftactors_node_id="1"}'
    values: 300x5 700x11
  - series: 'raftactors_files_limit{job="shop", raftactors_node_id="1"}'
    values: 1024x17
  alert_rule_test:
  - { eval_time: 5m, alertname: RaftDiskLow }
  - eval_time: 8m
    alertname: RaftDiskLow
    exp_alerts:
    - exp_labels: { severity: warning, job: shop, raftactors_node_id: "1", folder: journal }
  - { eval_time: 8m, alertname: RaftDiskFull }
  - eval_time: 11m
    alertname: RaftDiskFull
    exp_alerts:
    - exp_labels: { severity: critical, job: shop, raftactors_node_id: "1", folder: journal }
  - { eval_time: 8m, alertname: RaftFilesNearLimit }
  - eval_time: 12m
    alertname: RaftFilesNearLimit
    exp_alerts:
    - exp_labels: { severity: warning, job: shop, raftactors_node_id: "1" }

- name: an empty disk is healed between two scrapes, and another before the first
  interval: 1m
  input_series:
  - series: 'raftactors_healings_total{job="shop", raftactors_stream_name="orders", raftactors_node_id="1"}'
    values: 0x5 1x3 stale 0x70
  - series: 'raftactors_healings_total{job="bank", raftactors_stream_name="orders", raftactors_node_id="1"}'
    values: _x6 1x75
  alert_rule_test:
  - { eval_time: 4m, alertname: RaftEmptyDiskHealing }
  - eval_time: 30m
    alertname: RaftEmptyDiskHealing
    exp_alerts:
    - exp_labels: { severity: warning, job: shop }
    - exp_labels: { severity: warning, job: bank }
  - { eval_time: 75m, alertname: RaftEmptyDiskHealing }

- name: a backup folder is slow for a moment and later gone, and a node of another cluster has none
  interval: 1m
  input_series:
  - series: 'raftactors_backup_age_seconds{job="shop", raftactors_node_id="1"}'
    values: 5 5 90 5 5 65+60x15
  - series: 'raftactors_role{job="shop", raftactors_stream_name="orders", raftactors_node_id="1", raftactors_role="leader"}'
    values: 1x20
  - series: 'raftactors_role{job="bank", raftactors_stream_name="orders", raftactors_node_id="1", raftactors_role="leader"}'
    values: 1x20
  - series: 'raftactors_role{job="bank", raftactors_stream_name="stock", raftactors_node_id="1", raftactors_role="leader"}'
    values: 0x20
  alert_rule_test:
  - { eval_time: 2m, alertname: RaftBackupBehind }
  - { eval_time: 6m, alertname: RaftBackupBehind }
  - eval_time: 8m
    alertname: RaftBackupBehind
    exp_alerts:
    - exp_labels: { severity: critical, job: shop, raftactors_node_id: "1" }
  - { eval_time: 10m, alertname: RaftNoBackups }
  - eval_time: 16m
    alertname: RaftNoBackups
    exp_alerts:
    - exp_labels: { severity: warning, job: bank, raftactors_node_id: "1" }
