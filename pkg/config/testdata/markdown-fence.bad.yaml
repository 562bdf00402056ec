# want: markdown-fence.bad.yaml:2: found a Markdown code fence; remove this line and the one that closes it
```yaml
debug: true
```
