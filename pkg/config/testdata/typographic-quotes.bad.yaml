# want: typographic-quotes.bad.yaml:2: found typographic quotes; replace them with straight ones (")
token: “secret”
