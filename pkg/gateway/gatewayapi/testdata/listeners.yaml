# Listeners with all kinds of problems. The valid ones of the Gateway are served.
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: {name: kelp}
spec: {controllerName: kelp.io/gateway, parametersRef: {group: example.com, kind: Settings, name: a}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: {name: edge}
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
metadata: {name: ignored, namespace: shop}
spec: {gatewayClassName: kelp, listeners: [{name: http, port: 80, protocol: HTTP}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: web, namespace: shop, annotations: {kelp.io/certificates: letsencrypt}}
spec:
  gatewayClassName: edge
  allowedListeners: {namespaces: {from: Selector, selector: {matchLabels: {team: shop}}}}
  listeners:
    - {name: same-1, port: 81, protocol: HTTP, hostname: a.example.com}
    - {name: same-2, port: 81, protocol: HTTP, hostname: a.example.com}
    - {name: mixed-1, port: 82, protocol: HTTP}
    - {name: mixed-2, port: 82, protocol: HTTPS}
    - {name: tcp, port: 83, protocol: TCP}
    - {name: taken, port: 80, protocol: HTTPS}
    - {name: kinds, port: 84, protocol: HTTP, allowedRoutes: {kinds: [{kind: TLSRoute}]}}
    - {name: some-kinds, port: 85, protocol: HTTP, allowedRoutes: {kinds: [{kind: TLSRoute}, {kind: HTTPRoute}]}}
    - {name: no-secret, port: 443, protocol: HTTPS, hostname: b.example.com, tls: {certificateRefs: [{name: missing}]}}
    - {name: some-secrets, port: 443, protocol: HTTPS, hostname: c.example.com, tls: {certificateRefs: [{name: empty}, {name: site}]}}
    - {name: foreign, port: 443, protocol: HTTPS, hostname: d.example.com, tls: {certificateRefs: [{name: site, namespace: bank}]}}
    - {name: granted, port: 443, protocol: HTTPS, hostname: "*.example.com", tls: {certificateRefs: [{name: wildcard, namespace: certificates}]}}
---
apiVersion: v1
kind: Secret
metadata: {name: empty, namespace: shop}
---
apiVersion: v1
kind: Secret
metadata: {name: site, namespace: shop}
data: {tls.crt: eA==, tls.key: eA==}
---
apiVersion: v1
kind: Secret
metadata: {name: wildcard, namespace: certificates}
data: {tls.crt: eQ==, tls.key: eQ==}
---
apiVersion: gateway.networking.k8s.io/v1
kind: ReferenceGrant
metadata: {name: shop, namespace: certificates}
spec:
  from: [{group: gateway.networking.k8s.io, kind: Gateway, namespace: shop}]
  to: [{group: "", kind: Secret, name: wildcard}]
---
apiVersion: v1
kind: Namespace
metadata: {name: blog, labels: {team: shop}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: ListenerSet
metadata: {name: more, namespace: blog}
spec:
  parentRef: {name: web, namespace: shop}
  listeners:
    - {name: blog, port: 86, protocol: HTTP, hostname: blog.example.com}
    - {name: conflict, port: 85, protocol: HTTP}
---
apiVersion: gateway.networking.k8s.io/v1
kind: ListenerSet
metadata: {name: refused, namespace: bank}
spec: {parentRef: {name: web, namespace: shop}, listeners: [{name: bank, port: 80, protocol: HTTP, hostname: bank.example.com}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: blog, namespace: blog}
spec:
  parentRefs: [{kind: ListenerSet, name: more}, {name: web, namespace: shop}, {kind: ListenerSet, name: refused, namespace: bank}]
  rules: [{backendRefs: [{name: web, port: 80}]}]
