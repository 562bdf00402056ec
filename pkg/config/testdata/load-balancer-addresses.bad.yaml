# want: load-balancer-addresses.bad.yaml:6: network.loadBalancerAddresses: 10.42.7.0/24 overlaps 10.42.0.0/16, which has the addresses of pods or Services; use another range
# want: load-balancer-addresses.bad.yaml:6: network.loadBalancerAddresses: 192.0.2.0/24 contains 192.0.2.10, the address of this node; use a range without addresses of nodes
# want: load-balancer-addresses.bad.yaml:6: network.loadBalancerAddresses: 127.0.0.1 cannot be routed to the nodes; use another range
network:
  # not loopback, not pods, not nodes
  loadBalancerAddresses: [10.42.7.0/24, 192.0.2.0/24, 127.0.0.1]
