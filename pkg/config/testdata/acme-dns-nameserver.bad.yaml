# want: acme-dns-nameserver.bad.yaml:3: gateway.acme.dns.provider: rfc2136 needs a server: set gateway.acme.dns.nameserver
gateway:
  acme: {dns: {provider: rfc2136, authFrom: dns}}
