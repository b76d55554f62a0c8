# Unit tests of alerts.yaml, for "promtool test rules". Each case simulates a fault, and checks when its alert fires.
rule_files: [alerts.yaml]
evaluation_interval: 1m
tests:
  - name: DriftlessNoLeader
    interval: 1m
    input_series:
      - series: 'driftless_role{job="c",instance="a",role="leader"}'
        values: '1 1 0 0 0 0 0'
    alert_rule_test:
      - eval_time: 2m
        alertname: DriftlessNoLeader
        exp_alerts: []
      - eval_time: 5m
        alertname: DriftlessNoLeader
        exp_alerts:
          - exp_labels: {job: "c", severity: "critical"}
            exp_annotations:
              summary: "There is no leader: nothing can be written."
              runbook_url: https://github.com/driftless-raft/driftless/blob/main/docs/recover/runbooks.md#driftlessnoleader
  - name: DriftlessNoLeader, beside a cluster that has one
    interval: 1m
    input_series:
      - series: 'driftless_role{job="staging/driftless",instance="a",role="leader"}'
        values: '1x7'
      - series: 'driftless_role{job="production/driftless",instance="b",role="leader"}'
        values: '0x7'
    alert_rule_test:
      - eval_time: 5m
        alertname: DriftlessNoLeader
        exp_alerts:
          - exp_labels: {job: "production/driftless", severity: "critical"}
            exp_annotations:
              summary: "There is no leader: nothing can be written."
              runbook_url: https://github.com/driftless-raft/driftless/blob/main/docs/recover/runbooks.md#driftlessnoleader
  - name: DriftlessNoLeader, for a dead cluster beside a living one that has lost a server
    interval: 1m
    input_series:
      - {series: 'driftless_role{job="living",instance="a",role="leader"}', values: '1x120'}
      - {series: 'driftless_role{job="living",instance="b",role="leader"}', values: '0x5 stale'}
      - {series: 'up{job="living",instance="b"}', values: '1x5 0x115'}
      - {series: 'driftless_role{job="dead",instance="c",role="leader"}', values: '1x5 stale'}
      - {series: 'up{job="dead",instance="c"}', values: '1x5 0x115'}
      - {series: 'up{job="no-driftless",instance="d"}', values: '0x120'}
    alert_rule_test:
      - {eval_time: 5m, alertname: DriftlessNoLeader, exp_alerts: []}
      - eval_time: 8m
        alertname: DriftlessNoLeader
        exp_alerts:
          - exp_labels: {job: "dead", severity: "critical"}
            exp_annotations:
              summary: "There is no leader: nothing can be written."
              runbook_url: https://github.com/driftless-raft/driftless/blob/main/docs/recover/runbooks.md#driftlessnoleader
      - eval_time: 2h
        alertname: DriftlessNoLeader
        exp_alerts:
          - exp_labels: {job: "dead", severity: "critical"}
            exp_annotations:
              summary: "There is no leader: nothing can be written."
              runbook_url: https://github.com/driftless-raft/driftless/blob/main/docs/recover/runbooks.md#driftlessnoleader
  - name: DriftlessNoLeader, only for a while if the targets are gone too
    interval: 1m
    input_series:
      - {series: 'driftless_role{job="living",instance="a",role="leader"}', values: '1x40'}
      - {series: 'driftless_role{job="retired",instance="b",role="leader"}', values: '1x5 stale'}
      - {series: 'up{job="retired",instance="b"}', values: '1x5 stale'}
    alert_rule_test:
      - eval_time: 8m
        alertname: DriftlessNoLeader
        exp_alerts:
          - exp_labels: {job: "retired", severity: "critical"}
            exp_annotations:
              summary: "There is no leader: nothing can be written."
              runbook_url: https://github.com/driftless-raft/driftless/blob/main/docs/recover/runbooks.md#driftlessnoleader
      - {eval_time: 40m, alertname: DriftlessNoLeader, exp_alerts: []}
  - name: DriftlessNoLeader, once if the only cluster is dead
    interval: 1m
    input_series:
      - {series: 'driftless_role{job="c",instance="a",role="leader"}', values: '1x5 stale'}
    alert_rule_test:
      - eval_time: 8m
        alertname: DriftlessNoLeader
        exp_alerts:
          - exp_labels: {job: "c", severity: "critical"}
            exp_annotations:
              summary: "There is no leader: nothing can be written."
              runbook_url: https://github.com/driftless-raft/driftless/blob/main/docs/recover/runbooks.md#driftlessnoleader
  - name: DriftlessServerEnded
    interval: 1m
    input_series:
      - series: 'driftless_running{job="c",instance="a"}'
        values: '1 1 0 0 0 0 0'
    alert_rule_test:
      - eval_time: 2m
        alertname: DriftlessServerEnded
        exp_alerts: []
      - eval_time: 5m
        alertname: DriftlessServerEnded
        exp_alerts:
          - exp_labels: {job: "c", instance: "a", severity: "critical"}
            exp_annotations:
              summary: "A server has stopped, and its process continues without it."
              runbook_url: https://github.com/driftless-raft/driftless/blob/main/docs/recover/runbooks.md#driftlessserverended
  - name: DriftlessDataDiffers
    interval: 1m
    input_series:
      - series: 'driftless_peer_data_differs{job="c",instance="a",peer="2"}'
        values: '0 0 0 1 1 1 1'
      - series: 'driftless_peer_data_differs{job="c",instance="a",peer="3"}'
        values: '0x7'
      - series: 'driftless_peer_data_differs{job="c",instance="c",peer="2"}'
        values: '0 0 0 0 1 1 1'
    alert_rule_test:
      - eval_time: 2m
        alertname: DriftlessDataDiffers
        exp_alerts: []
      - eval_time: 5m
        alertname: DriftlessDataDiffers
        exp_alerts:
          - exp_labels: {job: "c", peer: "2", severity: "critical"}
            exp_annotations:
              summary: "Server 2 holds other data than another server."
              runbook_url: https://github.com/driftless-raft/driftless/blob/main/docs/recover/runbooks.md#driftlessdatadiffers
  - name: DriftlessLeaderFlapping
    interval: 1m
    input_series:
      - series: 'driftless_elections_won_total{job="c",instance="a"}'
        values: '1 1 1 1 1 1 1 1 1 1 2 3 4 5 6 7'
    alert_rule_test:
      - eval_time: 9m
        alertname: DriftlessLeaderFlapping
        exp_alerts: []
      - eval_time: 15m
        alertname: DriftlessLeaderFlapping
        exp_alerts:
          - exp_labels: {job: "c", severity: "warning"}
            exp_annotations:
              summary: "The leader has changed 6 times in 15 minutes."
              runbook_url: https://github.com/driftless-raft/driftless/blob/main/docs/recover/runbooks.md#driftlessleaderflapping
  - name: DriftlessRestarting
    interval: 1m
    input_series:
      - series: 'process_start_time_seconds{job="c",instance="a"}'
        values: '1 1 100 160 220 280 stale'
      - series: 'driftless_running{job="c",instance="a"}'
        values: '1x5 stale'
      - series: 'process_start_time_seconds{job="another program",instance="a"}'
        values: '1+60x6'
    alert_rule_test:
      - eval_time: 4m
        alertname: DriftlessRestarting
        exp_alerts: []
      - eval_time: 6m
        alertname: DriftlessRestarting
        exp_alerts:
          - exp_labels: {job: "c", instance: "a", severity: "warning"}
            exp_annotations:
              summary: "A server has restarted 4 times in 30 minutes."
              runbook_url: https://github.com/driftless-raft/driftless/blob/main/docs/recover/runbooks.md#driftlessrestarting
  - name: DriftlessQuorumAtRisk
    interval: 1m
    input_series:
      - series: 'driftless_spare_voters{job="c",instance="a"}'
        values: '1 1 0 0 0 0 0'
      - series: 'driftless_members{job="c",instance="a",kind="voter"}'
        values: '3x7'
    alert_rule_test:
      - eval_time: 2m
        alertname: DriftlessQuorumAtRisk
        exp_alerts: []
      - eval_time: 5m
        alertname: DriftlessQuorumAtRisk
        exp_alerts:
          - exp_labels: {job: "c", instance: "a", severity: "critical"}
            exp_annotations:
              summary: "If one more server fails, nothing can be written."
              runbook_url: https://github.com/driftless-raft/driftless/blob/main/docs/recover/runbooks.md#driftlessquorumatrisk
  - name: DriftlessLearnerNotPromoted, also across a change of leader
    interval: 1m
    input_series:
      - {series: 'driftless_spare_voters{job="c",instance="a"}', values: '0x9 stale'}
      - {series: 'driftless_members{job="c",instance="a",kind="voter"}', values: '2x20'}
      - {series: 'driftless_members{job="c",instance="a",kind="learner"}', values: '1x20'}
      - {series: 'driftless_spare_voters{job="c",instance="b"}', values: '_x10 0x10'}
      - {series: 'driftless_members{job="c",instance="b",kind="voter"}', values: '2x20'}
      - {series: 'driftless_members{job="c",instance="b",kind="learner"}', values: '1x20'}
    alert_rule_test:
      - eval_time: 14m
        alertname: DriftlessLearnerNotPromoted
        exp_alerts: []
      - eval_time: 16m
        alertname: DriftlessLearnerNotPromoted
        exp_alerts:
          - exp_labels: {job: "c", severity: "warning"}
            exp_annotations:
              summary: "If one voter fails, nothing can be written, because a member is still a learner."
              runbook_url: https://github.com/driftless-raft/driftless/blob/main/docs/recover/runbooks.md#driftlesslearnernotpromoted
  - name: DriftlessFollowerLagging
    interval: 1m
    input_series:
      - series: 'driftless_peer_lag_entries{job="c",instance="a",peer="3"}'
        values: '0 20000x15'
    alert_rule_test:
      - eval_time: 4m
        alertname: DriftlessFollowerLagging
        exp_alerts: []
      - eval_time: 10m
        alertname: DriftlessFollowerLagging
        exp_alerts:
          - exp_labels: {job: "c", instance: "a", peer: "3", severity: "warning"}
            exp_annotations:
              summary: "Server 3 lacks 20k entries."
              runbook_url: https://github.com/driftless-raft/driftless/blob/main/docs/recover/runbooks.md#driftlessfollowerlagging
  - name: DriftlessFsyncSlow
    interval: 1m
    input_series:
      - series: 'driftless_fsync_duration_seconds_bucket{job="c",instance="a",le="0.0625"}'
        values: '0x30'
      - series: 'driftless_fsync_duration_seconds_bucket{job="c",instance="a",le="0.25"}'
        values: '0+10x30'
      - series: 'driftless_fsync_duration_seconds_bucket{job="c",instance="a",le="+Inf"}'
        values: '0+10x30'
    alert_rule_test:
      - eval_time: 5m
        alertname: DriftlessFsyncSlow
        exp_alerts: []
      - eval_time: 20m
        alertname: DriftlessFsyncSlow
        exp_alerts:
          - exp_labels: {job: "c", instance: "a", severity: "warning"}
            exp_annotations:
              summary: "The disk takes 248.1ms to make a write durable."
              runbook_url: https://github.com/driftless-raft/driftless/blob/main/docs/recover/runbooks.md#driftlessfsyncslow
  - name: DriftlessDiskFilling
    interval: 1m
    input_series:
      - series: 'driftless_disk_free_bytes{job="c",instance="a"}'
        values: '50x10 10x30'
      - series: 'driftless_disk_size_bytes{job="c",instance="a"}'
        values: '100x45'
    alert_rule_test:
      - eval_time: 9m
        alertname: DriftlessDiskFilling
        exp_alerts: []
      - eval_time: 35m
        alertname: DriftlessDiskFilling
        exp_alerts:
          - exp_labels: {job: "c", instance: "a", severity: "warning"}
            exp_annotations:
              summary: "The disk has little room left for the next snapshot, or will be full within a day."
              runbook_url: https://github.com/driftless-raft/driftless/blob/main/docs/recover/runbooks.md#driftlessdiskfilling
  - name: DriftlessDiskFilling predicts the growth of other files, and not that of a log that is compacted
    interval: 5m
    input_series:
      - series: 'driftless_disk_size_bytes{job="c",instance="healthy"}'
        values: '1000x150'
      - series: 'driftless_disk_free_bytes{job="c",instance="healthy"}'
        values: '900-4x99 900-4x50'
      - series: 'driftless_log_segment_bytes{job="c",instance="healthy"}'
        values: '50+4x99 50+4x50'
      - series: 'driftless_disk_size_bytes{job="c",instance="filling"}'
        values: '1000x150'
      - series: 'driftless_disk_free_bytes{job="c",instance="filling"}'
        values: '900-5x49 750-5x49 600-5x50'
      - series: 'driftless_log_segment_bytes{job="c",instance="filling"}'
        values: '50+2x49 50+2x49 50+2x50'
    alert_rule_test:
      - eval_time: 7h
        alertname: DriftlessDiskFilling
        exp_alerts:
          - exp_labels: {job: "c", instance: "filling", severity: "warning"}
            exp_annotations:
              summary: "The disk has little room left for the next snapshot, or will be full within a day."
              runbook_url: https://github.com/driftless-raft/driftless/blob/main/docs/recover/runbooks.md#driftlessdiskfilling
  - name: DriftlessQuotaFilling
    interval: 1m
    input_series:
      - series: 'driftless_stored_bytes{job="c",instance="a"}'
        values: '80x10 90x10'
      - series: 'driftless_quota_bytes{job="c",instance="a"}'
        values: '100x21'
      - series: 'driftless_stored_bytes{job="unlimited",instance="a"}'
        values: '90x21'
      - series: 'driftless_quota_bytes{job="unlimited",instance="a"}'
        values: '0x21'
    alert_rule_test:
      - eval_time: 10m
        alertname: DriftlessQuotaFilling
        exp_alerts: []
      - eval_time: 20m
        alertname: DriftlessQuotaFilling
        exp_alerts:
          - exp_labels: {job: "c", severity: "warning"}
            exp_annotations:
              summary: "The stored data takes 90% of the quota."
              runbook_url: https://github.com/driftless-raft/driftless/blob/main/docs/recover/runbooks.md#driftlessquotafilling
  - name: DriftlessBackupTooOld
    interval: 1m
    input_series:
      - series: 'driftless_backup_interval_seconds{job="stopped",instance="a"}'
        values: '600x60'
      - series: 'driftless_backup_last_success_timestamp_seconds{job="stopped",instance="a"}'
        values: '60x60'
      - series: 'driftless_backup_interval_seconds{job="unlisted",instance="a"}'
        values: '600x60'
      - series: 'driftless_backup_interval_seconds{job="handed-over",instance="a"}'
        values: '600x60'
      - series: 'driftless_backup_last_success_timestamp_seconds{job="handed-over",instance="a"}'
        values: '60x60'
      - series: 'driftless_backup_interval_seconds{job="handed-over",instance="b"}'
        values: '600x60'
      - series: 'driftless_backup_last_success_timestamp_seconds{job="handed-over",instance="b"}'
        values: '0+60x60'
      - series: 'driftless_running{job="unscheduled",instance="a"}'
        values: '1x60'
    alert_rule_test:
      - eval_time: 30m
        alertname: DriftlessBackupTooOld
        exp_alerts: []
      - eval_time: 50m
        alertname: DriftlessBackupTooOld
        exp_alerts:
          - exp_labels: {job: "stopped", severity: "warning"}
            exp_annotations:
              summary: "Backups are scheduled, and none has succeeded for two intervals."
              runbook_url: https://github.com/driftless-raft/driftless/blob/main/docs/recover/runbooks.md#driftlessbackuptooold
          - exp_labels: {job: "unlisted", severity: "warning"}
            exp_annotations:
              summary: "Backups are scheduled, and none has succeeded for two intervals."
              runbook_url: https://github.com/driftless-raft/driftless/blob/main/docs/recover/runbooks.md#driftlessbackuptooold
  - name: DriftlessClockDrift
    interval: 1m
    input_series:
      - series: 'driftless_clock_drift_ratio{job="c",instance="a"}'
        values: '0.0001 -0.002x20'
      - series: 'driftless_clock_drift_limit_ratio{job="c",instance="a"}'
        values: '0.0005x25'
    alert_rule_test:
      - eval_time: 5m
        alertname: DriftlessClockDrift
        exp_alerts: []
      - eval_time: 15m
        alertname: DriftlessClockDrift
        exp_alerts:
          - exp_labels: {job: "c", instance: "a", severity: "warning"}
            exp_annotations:
              summary: "The clock runs 0.2% faster or slower than the leader's, more than clock-error allows."
              runbook_url: https://github.com/driftless-raft/driftless/blob/main/docs/recover/runbooks.md#driftlessclockdrift
  - name: DriftlessCertificateExpiring
    interval: 1m
    input_series:
      - series: 'driftless_certificate_expiry_timestamp_seconds{job="c",instance="a",use="peers"}'
        values: '605400x20'
    alert_rule_test:
      - eval_time: 5m
        alertname: DriftlessCertificateExpiring
        exp_alerts: []
      - eval_time: 12m
        alertname: DriftlessCertificateExpiring
        exp_alerts:
          - exp_labels: {job: "c", instance: "a", use: "peers", severity: "warning"}
            exp_annotations:
              summary: "The certificate for peers expires in 6d 23h 58m 0s."
              runbook_url: https://github.com/driftless-raft/driftless/blob/main/docs/recover/runbooks.md#driftlesscertificateexpiring
  - name: DriftlessCertificateExpiring, for a certificate of three days only when the server lists the problem
    interval: 1m
    input_series:
      - series: 'driftless_certificate_expiry_timestamp_seconds{job="c",instance="a",use="peers"}'
        values: '259200x20'
      - series: 'driftless_problems{job="c",instance="a",kind="expiring-certificate",level="warning"}'
        values: '0x9 1x10'
    alert_rule_test:
      - {eval_time: 5m, alertname: DriftlessCertificateExpiring, exp_alerts: []}
      - eval_time: 12m
        alertname: DriftlessCertificateExpiring
        exp_alerts:
          - exp_labels: {job: "c", instance: "a", use: "peers", severity: "warning"}
            exp_annotations:
              summary: "The certificate for peers expires in 2d 23h 48m 0s."
              runbook_url: https://github.com/driftless-raft/driftless/blob/main/docs/recover/runbooks.md#driftlesscertificateexpiring
  - name: DriftlessLeftoverMember
    interval: 1m
    input_series:
      - series: 'driftless_peer_silence_seconds{job="c",instance="a",peer="4"}'
        values: '0+60x20'
    alert_rule_test:
      - eval_time: 15m
        alertname: DriftlessLeftoverMember
        exp_alerts: []
      - eval_time: 16m
        alertname: DriftlessLeftoverMember
        exp_alerts:
          - exp_labels: {job: "c", instance: "a", peer: "4", severity: "warning"}
            exp_annotations:
              summary: "Server 4 is a member, and has been silent for 16m 0s."
              runbook_url: https://github.com/driftless-raft/driftless/blob/main/docs/recover/runbooks.md#driftlessleftovermember
  - name: DriftlessProblem
    interval: 1m
    input_series:
      - series: 'driftless_problems{job="c",instance="a",kind="lost-file",level="warning"}'
        values: '0 1x9'
      - series: 'driftless_problems{job="c",instance="a",kind="no-link",level="warning"}'
        values: '0 2 2 0x7'
      - series: 'driftless_problems{job="c",instance="a",kind="no-lease",level="notice"}'
        values: '1x10'
    alert_rule_test:
      - eval_time: 4m
        alertname: DriftlessProblem
        exp_alerts: []
      - eval_time: 8m
        alertname: DriftlessProblem
        exp_alerts:
          - exp_labels: {job: "c", instance: "a", kind: "lost-file", level: "warning", severity: "warning"}
            exp_annotations:
              summary: "A server reports lost-file."
              runbook_url: https://github.com/driftless-raft/driftless/blob/main/docs/recover/runbooks.md#driftlessproblem
  - name: DriftlessImpaired
    interval: 1m
    input_series:
      - series: 'driftless_impaired{job="c",instance="a",kind="hung-disk"}'
        values: '0 1x9'
    alert_rule_test:
      - eval_time: 4m
        alertname: DriftlessImpaired
        exp_alerts: []
      - eval_time: 8m
        alertname: DriftlessImpaired
        exp_alerts:
          - exp_labels: {job: "c", instance: "a", kind: "hung-disk", severity: "warning"}
            exp_annotations:
              summary: "A server reports hung-disk."
              runbook_url: https://github.com/driftless-raft/driftless/blob/main/docs/recover/runbooks.md#driftlessimpaired
