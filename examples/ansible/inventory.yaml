# One server or three, and any number of agents. The first server creates the cluster.
servers:
  hosts:
    server-1: {ansible_host: 10.0.0.1}
    server-2: {ansible_host: 10.0.0.2}
    server-3: {ansible_host: 10.0.0.3}
agents:
  hosts:
    agent-1: {ansible_host: 10.0.0.4, kelp_flags: [--node-label=disk=ssd]}
