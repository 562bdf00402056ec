# Protocols, external names, and backends that do not exist.
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: backends
  namespace: shop
spec:
  rules:
    - http:
        paths:
          - {path: /tls, pathType: Prefix, backend: {service: {name: ports, port: {number: 443}}}}
          - {path: /https, pathType: Prefix, backend: {service: {name: ports, port: {name: https-admin}}}}
          - {path: /grpc, pathType: Prefix, backend: {service: {name: ports, port: {name: grpc}}}}
          - {path: /outside, pathType: Prefix, backend: {service: {name: outside, port: {number: 80}}}}
          - {path: /inside, pathType: Prefix, backend: {service: {name: inside, port: {number: 80}}}}
          - {path: /none, pathType: Prefix, backend: {service: {name: none, port: {number: 80}}}}
          - {path: /port, pathType: Prefix, backend: {service: {name: ports, port: {name: none}}}}
          - {path: /bucket, pathType: Prefix, backend: {resource: {kind: Bucket, name: files}}}
          - {path: /quic, pathType: Prefix, backend: {service: {name: quic, port: {number: 443}}}}
          - {path: /udp, pathType: Prefix, backend: {service: {name: quic, port: {name: h3}}}}
---
apiVersion: v1
kind: Service
metadata: {name: quic, namespace: shop}
spec: {ports: [{name: h3, port: 443, protocol: UDP}, {name: h2, port: 443, protocol: TCP}]}
---
apiVersion: v1
kind: Service
metadata: {name: ports, namespace: shop, annotations: {traefik.ingress.kubernetes.io/service.sticky.cookie: "true"}}
spec: {ports: [{name: main, port: 443}, {name: https-admin, port: 9000}, {name: grpc, port: 9001, appProtocol: kubernetes.io/h2c}]}
---
apiVersion: v1
kind: Service
metadata: {name: outside, namespace: shop}
spec: {type: ExternalName, externalName: www.example.org}
---
apiVersion: v1
kind: Service
metadata: {name: inside, namespace: shop}
spec: {type: ExternalName, externalName: secrets.bank.svc.cluster.local}
