# want: typographic-quotes.bad.yaml:2: token: found typographic quotes; remove them
token: “secret”
