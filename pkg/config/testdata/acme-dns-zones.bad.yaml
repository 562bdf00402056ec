# want: acme-dns-zones.bad.yaml:3: gateway.acme.dns.zones: "*.example.com" is not a domain such as example.com, which includes all names below it
gateway:
  acme: {dns: {zones: [Example.org., "*.example.com"]}}
