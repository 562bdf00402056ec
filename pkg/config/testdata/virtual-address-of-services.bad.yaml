# want: virtual-address-of-services.bad.yaml:4: api.virtualAddress: 192.0.2.81 is in network.loadBalancerAddresses; use different addresses for the API and for Services
network: {loadBalancerAddresses: [192.0.2.80/29]}
api:
  virtualAddress: 192.0.2.81
