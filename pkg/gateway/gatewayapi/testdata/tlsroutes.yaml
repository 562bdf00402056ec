# Listeners of the protocol TLS share ports with HTTPS, and accept only TLSRoutes.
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
  listeners:
    - {name: pass, port: 443, protocol: TLS, hostname: "*.example.com", tls: {mode: Passthrough}}
    - {name: end, port: 8883, protocol: TLS, hostname: mqtt.example.com, tls: {mode: Terminate, certificateRefs: [{name: mqtt}]}}
    - {name: https, port: 8883, protocol: HTTPS, hostname: www.example.com}
    - {name: plain, port: 80, protocol: TLS, tls: {mode: Passthrough}}
    - {name: kinds, port: 9443, protocol: TLS, tls: {mode: Passthrough}, allowedRoutes: {kinds: [{kind: HTTPRoute}]}}
---
apiVersion: v1
kind: Secret
metadata: {name: mqtt, namespace: shop}
data: {tls.crt: eA==, tls.key: eA==}
---
apiVersion: v1
kind: Service
metadata: {name: db, namespace: data}
spec: {ports: [{name: tls, port: 443}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: ReferenceGrant
metadata: {name: shop, namespace: data}
spec:
  from: [{group: gateway.networking.k8s.io, kind: TLSRoute, namespace: shop}]
  to: [{group: "", kind: Service, name: db}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: TLSRoute
metadata: {name: db, namespace: shop}
spec:
  parentRefs: [{name: web, sectionName: pass}, {name: web, sectionName: end}, {name: web, sectionName: https}]
  hostnames: [db.example.com, mqtt.example.com]
  rules:
    - backendRefs: [{name: db, namespace: data, port: 443, weight: 3}, {name: other, namespace: data, port: 443}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: site, namespace: shop}
spec:
  parentRefs: [{name: web, sectionName: pass}]
