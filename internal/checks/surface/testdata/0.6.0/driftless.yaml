# All settings but those of certificates, which are files. Joining and its kinds exclude each other.
directory: data
segment-bytes: 4194304
address: 0.0.0.0:7400
advertise: 10.0.0.1:7400
peer-address: 0.0.0.0:7300
peer-advertise: 10.0.0.1:7300
peers:
  2: 10.0.0.2:7300
  3: 10.0.0.3:7300
plaintext: true
election-timeout: 1s
heartbeat: 200ms
lease-reads: true
clock-error: 100
join: 10.0.0.2:7400
id: 1
replace: false
learner: true
wait: true
snapshot-rate: 262144
journal-bytes: -1
events: 100
admin-address: 127.0.0.1:7500
trace-collector: http://127.0.0.1:4317
trace-rate: 0.5
log-format: json
log-level: warn
