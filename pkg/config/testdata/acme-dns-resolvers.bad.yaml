# want: acme-dns-resolvers.bad.yaml:3: gateway.acme.dns.resolvers: "192.0.2.1:dns" is not HOST or HOST:PORT, such as 192.0.2.53
gateway:
  acme: {dns: {resolvers: ["2001:db8::1", "ns.example.com:53", "192.0.2.1:dns"]}}
