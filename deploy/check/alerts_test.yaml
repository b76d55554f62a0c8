# Tests that the alerts of the release "driftless" in the namespace "production" ignore a second cluster in "staging".
rule_files: [rules.yaml]
evaluation_interval: 1m
tests:
  - name: nobody has heard of the cluster
    interval: 1m
    input_series:
      - series: 'driftless_role{job="staging/driftless",instance="a",role="leader"}'
        values: '1x7'
    alert_rule_test:
      - eval_time: 5m
        alertname: DriftlessNoLeader
        exp_alerts:
          - exp_labels: {job: "production/driftless", namespace: "production", severity: "critical"}
            exp_annotations:
              summary: "There is no leader: nothing can be written."
              runbook_url: https://github.com/driftless-raft/driftless/blob/main/docs/recover/runbooks.md#driftlessnoleader
  - name: another release has alerts of its own
    interval: 1m
    input_series:
      - series: 'driftless_role{job="production/driftless",instance="a",role="leader"}'
        values: '1x7'
      - series: 'driftless_role{job="staging/driftless",instance="b",role="leader"}'
        values: '0x7'
      - series: 'driftless_running{job="staging/driftless",instance="b"}'
        values: '0x7'
    alert_rule_test:
      - {eval_time: 5m, alertname: DriftlessNoLeader, exp_alerts: []}
      - {eval_time: 5m, alertname: DriftlessServerEnded, exp_alerts: []}
  - name: only this release's death counts
    interval: 1m
    input_series:
      - {series: 'driftless_role{job="production/driftless",instance="a",role="leader"}', values: '1x10 stale'}
      - {series: 'driftless_role{job="staging/driftless",instance="b",role="leader"}', values: '1x2 stale'}
    alert_rule_test:
      - {eval_time: 8m, alertname: DriftlessNoLeader, exp_alerts: []}
      - eval_time: 15m
        alertname: DriftlessNoLeader
        exp_alerts:
          - exp_labels: {job: "production/driftless", namespace: "production", severity: "critical"}
            exp_annotations:
              summary: "There is no leader: nothing can be written."
              runbook_url: https://github.com/driftless-raft/driftless/blob/main/docs/recover/runbooks.md#driftlessnoleader
