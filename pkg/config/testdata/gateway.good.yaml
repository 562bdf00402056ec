# Settings of the gateway. Those for certificates are a section inside of another one.
gateway:
  accessLog: true
  trustedProxies: [192.0.2.0/24, 2001:db8::/64]
  acme: {email: admin@example.com, server: https://ca.example.com/directory}
