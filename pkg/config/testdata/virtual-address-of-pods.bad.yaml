# want: virtual-address-of-pods.bad.yaml:4: api.virtualAddress: 10.42.0.5 is in 10.42.0.0/16, which has the addresses of pods or Services; use a free address in the subnet of the servers

api:
  virtualAddress: 10.42.0.5
