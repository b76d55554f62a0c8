# These values turn TLS and access rules off, and add the name of an Ingress.
tls: {source: none}
access: none
settings: {hosts: [store.example.org]}
