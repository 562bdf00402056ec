# A website that needs no registry. scripts/demo applies this file.
apiVersion: v1
kind: ConfigMap
metadata: {name: demo}
data:
  index.html: |
    <h1>Hello from kelp</h1>
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: demo}
spec:
  selector: {matchLabels: {app: demo}}
  template:
    metadata: {labels: {app: demo}}
    spec:
      terminationGracePeriodSeconds: 1 # httpd ignores SIGTERM as process 1
      containers:
        - name: httpd
          image: kelp.local/busybox:v1.35.0
          command: [httpd, -f, -p, "8080", -h, /site]
          volumeMounts: [{name: site, mountPath: /site}]
      volumes: [{name: site, configMap: {name: demo}}]
---
apiVersion: v1
kind: Service
metadata: {name: demo}
spec:
  selector: {app: demo}
  ports: [{port: 80, targetPort: 8080}]
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: demo}
spec:
  tls: [{hosts: [demo.example.com]}]
  rules:
    - host: demo.example.com
      http:
        paths: [{path: /, pathType: Prefix, backend: {service: {name: demo, port: {number: 80}}}}]
    # For a browser, without a DNS record: all other host names and the address of the node.
    - http:
        paths: [{path: /, pathType: Prefix, backend: {service: {name: demo, port: {number: 80}}}}]
