# want: invalid-yaml.bad.yaml:3: invalid YAML: found character that cannot start any token
node:
	name: a
