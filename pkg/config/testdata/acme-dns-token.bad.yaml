# want: acme-dns-token.bad.yaml:3: gateway.acme.dns.authFrom: the value is not the name of a Secret
gateway:
  acme: {dns: {authFrom: Xy_z}}
