# want: acme-server.bad.yaml:3: gateway.acme.server: "acme.example.com" is not the directory URL of an ACME server such as https://acme-v02.api.letsencrypt.org/directory
gateway:
  acme: {server: acme.example.com}
