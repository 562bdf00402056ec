# A rule for any host, which redirects to HTTPS only for the host with TLS.
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: any, namespace: shop, annotations: {kelp.io/certificates: internal}}
spec:
  tls: [{hosts: [a.example.com]}]
  rules: [{http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: shop}
spec: {ports: [{port: 80}]}
