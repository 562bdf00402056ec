# want: acme-dns-credentials.bad.yaml:3: gateway.acme.dns.provider: cloudflare needs credentials: set gateway.acme.dns.authFrom to a Secret in kube-system
gateway:
  acme: {dns: {provider: cloudflare}}
