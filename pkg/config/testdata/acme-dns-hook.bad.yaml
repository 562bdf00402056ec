# want: acme-dns-hook.bad.yaml:3: gateway.acme.dns.hook: "dns.sh" is not an absolute path
gateway:
  acme: {dns: {hook: dns.sh}}
