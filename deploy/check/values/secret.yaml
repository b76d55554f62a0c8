# With certificates that stand in secrets.
tls: {source: secret, clientSecret: ours, peerSecret: theirs}
bootstrap: false
rollout: {enabled: false}
