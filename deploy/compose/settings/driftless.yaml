# The configuration file that all servers of compose.yaml share.
directory: /data
address: ":7400"
peer-address: ":7300"
peers: {1: "server1:7300", 2: "server2:7300", 3: "server3:7300"}
plaintext: true
