network:
  loadBalancerAddresses: [192.0.2.200, 198.51.100.0/28, "2001:db8:1::/64"]
