# want: virtual-address-loopback.bad.yaml:4: api.virtualAddress: other machines cannot connect to 127.0.0.2; use a free address in the subnet of the servers

api:
  virtualAddress: 127.0.0.2
