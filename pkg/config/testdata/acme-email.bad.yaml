# want: acme-email.bad.yaml:3: gateway.acme.email: "admin" is not an email address such as admin@example.com
gateway:
  acme: {email: admin}
