# want: virtual-address-of-node.bad.yaml:4: api.virtualAddress: 192.0.2.10 is an address of this node; use one that no machine has

api:
  virtualAddress: 192.0.2.10
