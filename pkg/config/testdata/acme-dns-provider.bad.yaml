# want: acme-dns-provider.bad.yaml:3: gateway.acme.dns.provider: "route53" is not cloudflare, rfc2136 or hook; other providers need a hook
gateway:
  acme: {dns: {provider: route53}}
