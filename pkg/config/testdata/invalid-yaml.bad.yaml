# want: invalid-yaml.bad.yaml:3: found a tab; indent with spaces
node:
	name: a
