# want: load-balancer-host-bits.bad.yaml:2: network.loadBalancerAddresses: "192.0.2.200/28" has host bits set; did you mean 192.0.2.192/28?
load-balancer-addresses: 192.0.2.200/28
