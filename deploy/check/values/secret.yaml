# These values take the certificates from existing Secrets, and turn off the bootstrap job and the rollout controller.
tls: {source: secret, clientSecret: ours, peerSecret: theirs}
bootstrap: false
rollout: {enabled: false}
