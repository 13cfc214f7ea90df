# Alerts about the metrics of RaftActors (docs/MONITORING.md). Name this file under rule_files in prometheus.yml.
groups:
- name: raftactors
  rules:
  - alert: RaftStreamWithoutLeader   # no writes: are a majority of the nodes up, and do they reach each other?
    expr: max by (raftactors_stream_name) (raftactors_role{raftactors_role="leader"}) == 0
    for: 30s
  - alert: RaftMemberNotReady        # the health check or the page says why
    expr: raftactors_ready == 0
    for: 5m
  - alert: RaftPeerFarBehind         # one more loss may cost the majority
    expr: max by (raftactors_stream_name, raftactors_peer_id) (raftactors_peer_lag) > 10000
    for: 5m
  - alert: RaftLeaderChangesOften    # an overloaded machine or network, or timeouts that are too short
    expr: max by (raftactors_stream_name) (increase(raftactors_leader_changes_total[15m])) > 3
  - alert: RaftJournalSlow           # every write waits for a majority of the disks
    expr: histogram_quantile(0.99, sum by (le, raftactors_node_id) (rate(raftactors_journal_write_duration_seconds_bucket[5m]))) > 0.1
    for: 5m
  - alert: RaftAllNodesDown          # no node exports metrics, so the alerts above are silent
    expr: absent(raftactors_ready)
    for: 1m
  - alert: RaftStreamDown            # the same for one stream or cluster among several; silence it after deleting a stream
    expr: |
      count by (job, raftactors_stream_name) (last_over_time(raftactors_ready[1d]))
        unless count by (job, raftactors_stream_name) (raftactors_ready)
    for: 1m
  - alert: RaftStateDiverged         # members hold different states: see docs/VERSIONING.md
    expr: raftactors_state_diverged == 1
  - alert: RaftStateNotVerified      # a member has not matched the others for an hour: does it run another build?
    expr: |
      raftactors_state_verified_index < raftactors_commit_index offset 1h
        and on (job, raftactors_stream_name) raftactors_state_verified_index > 0
    for: 15m
  - alert: RaftMemberNeedsOperator   # 'raftactors status' gives the reason
    expr: raftactors_health{raftactors_health=~"failed|needs-upgrade|snapshot-mismatch|unreadable-storage|conflict"} == 1
    for: 5m
