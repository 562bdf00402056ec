# Certificates of clients and backends.
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: {name: kelp}
spec: {controllerName: kelp.io/gateway}
---
apiVersion: v1
kind: Service
metadata: {name: gateway, namespace: kelp-gateway}
spec: {type: LoadBalancer, ports: [{name: http, port: 80}]}
status: {loadBalancer: {ingress: [{ip: 192.0.2.10}]}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: web, namespace: shop}
spec:
  gatewayClassName: kelp
  tls:
    backend: {clientCertificateRef: {name: client}}
    frontend:
      default: {validation: {caCertificateRefs: [{group: "", kind: ConfigMap, name: clients}]}}
      perPort:
        - {port: 8443, tls: {validation: {mode: AllowInsecureFallback, caCertificateRefs: [{group: "", kind: ConfigMap, name: clients}]}}}
        - {port: 9443, tls: {validation: {caCertificateRefs: [{group: "", kind: ConfigMap, name: missing}]}}}
  listeners:
    - {name: https, port: 443, protocol: HTTPS}
    - {name: optional, port: 8443, protocol: HTTPS}
    - {name: no-ca, port: 9443, protocol: HTTPS}
---
apiVersion: v1
kind: Secret
metadata: {name: client, namespace: shop}
data: {tls.crt: eA==, tls.key: eA==}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: clients, namespace: shop}
data: {ca.crt: clients}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: backends, namespace: shop}
data: {ca.crt: backends}
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: shop}
spec: {ports: [{name: https, port: 443}, {name: other, port: 444}, {name: third, port: 445}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: BackendTLSPolicy
metadata: {name: a-port, namespace: shop}
spec:
  targetRefs: [{group: "", kind: Service, name: web, sectionName: https}]
  validation: {hostname: web.internal, caCertificateRefs: [{group: "", kind: ConfigMap, name: backends}], subjectAltNames: [{type: URI, uri: "spiffe://web"}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: BackendTLSPolicy
metadata: {name: b-service, namespace: shop}
spec:
  targetRefs: [{group: "", kind: Service, name: web}]
  validation: {hostname: web.example.com, wellKnownCACertificates: System}
---
apiVersion: gateway.networking.k8s.io/v1
kind: BackendTLSPolicy
metadata: {name: c-later, namespace: shop}
spec:
  targetRefs: [{group: "", kind: Service, name: web}]
  validation: {hostname: web.example.com, wellKnownCACertificates: System}
---
apiVersion: gateway.networking.k8s.io/v1
kind: BackendTLSPolicy
metadata: {name: d-invalid, namespace: shop}
spec:
  targetRefs: [{group: "", kind: Service, name: web, sectionName: third}]
  validation: {hostname: web.example.com, caCertificateRefs: [{group: "", kind: ConfigMap, name: missing}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: web, namespace: shop}
spec:
  parentRefs: [{name: web}]
  rules: [{backendRefs: [{name: web, port: 443}, {name: web, port: 444}, {name: web, port: 445}]}]
