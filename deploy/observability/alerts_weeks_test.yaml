# Cases that span weeks. They are apart from alerts_test.yaml, whose interval would make them take minutes.
rule_files: [alerts.yaml]
evaluation_interval: 1d
tests:
  - name: DriftlessCertificateExpiring, for an old certificate in an application that lists no such problem
    interval: 1d
    input_series:
      - series: 'driftless_certificate_expiry_timestamp_seconds{job="c",instance="a",use="peers"}'
        values: '1728000x14'
      - series: 'driftless_problems{job="c",instance="a",kind="expiring-certificate",level="warning"}'
        values: '0x14'
    alert_rule_test:
      - eval_time: 14d
        alertname: DriftlessCertificateExpiring
        exp_alerts:
          - exp_labels: {job: "c", instance: "a", use: "peers", severity: "warning"}
            exp_annotations:
              summary: "The certificate for peers expires in 6d 0h 0m 0s."
              runbook_url: https://github.com/driftless-raft/driftless/blob/main/docs/recover/runbooks.md#driftlesscertificateexpiring
