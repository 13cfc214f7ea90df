# Run with: promtool test rules alerts.test.yml
rule_files: [alerts.yml]
tests:
- name: first one stream disappears, then everything
  interval: 1m
  input_series:
  - { series: 'raftactors_ready{raftactors_stream_name="stock"}', values: 1x5 stale }
  - { series: 'raftactors_ready{raftactors_stream_name="seats"}', values: 1x10 stale }
  alert_rule_test:
  - { eval_time: 5m, alertname: RaftStreamDown }
  - { eval_time: 8m, alertname: RaftStreamDown, exp_alerts: [exp_labels: { raftactors_stream_name: stock }] }
  - { eval_time: 8m, alertname: RaftAllNodesDown }
  - { eval_time: 13m, alertname: RaftAllNodesDown, exp_alerts: [exp_labels: {}] }
- name: members that need an operator
  interval: 1m
  input_series:
  - { series: 'raftactors_state_diverged{raftactors_node_id="2"}', values: 0 0 1 }
  - { series: 'raftactors_health{raftactors_health="needs-upgrade"}', values: 1x10 }
  - { series: 'raftactors_health{raftactors_health="failed"}', values: 0x10 }
  - { series: 'raftactors_commit_index{raftactors_node_id="1"}', values: 1+1x90 }
  - { series: 'raftactors_commit_index{raftactors_node_id="2"}', values: 1+1x90 }
  - { series: 'raftactors_state_verified_index{raftactors_node_id="1"}', values: 0+1x90 }
  - { series: 'raftactors_state_verified_index{raftactors_node_id="2"}', values: 0x90 }
  alert_rule_test:
  - { eval_time: 1m, alertname: RaftStateDiverged }
  - { eval_time: 2m, alertname: RaftStateDiverged, exp_alerts: [exp_labels: { raftactors_node_id: "2" }] }
  - { eval_time: 6m, alertname: RaftMemberNeedsOperator, exp_alerts: [exp_labels: { raftactors_health: needs-upgrade }] }
  - { eval_time: 50m, alertname: RaftStateNotVerified }
  - { eval_time: 80m, alertname: RaftStateNotVerified, exp_alerts: [exp_labels: { raftactors_node_id: "2" }] }
