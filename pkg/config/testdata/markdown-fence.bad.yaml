# want: markdown-fence.bad.yaml:2: invalid YAML: found character that cannot start any token
```yaml
debug: true
```
