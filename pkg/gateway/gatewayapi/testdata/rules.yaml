# All matches and filters, and rules that kelp cannot serve.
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
    - {name: http, port: 80, protocol: HTTP, hostname: "*.example.com", allowedRoutes: {namespaces: {from: All}}}
    - {name: grpc, port: 81, protocol: HTTP, allowedRoutes: {kinds: [{kind: GRPCRoute}]}}
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: shop}
spec: {ports: [{port: 80}]}
---
apiVersion: v1
kind: Service
metadata: {name: outside, namespace: shop}
spec: {type: ExternalName, externalName: example.com, ports: [{port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: a-all, namespace: shop}
spec:
  parentRefs: [{name: web, port: 80}]
  rules:
    - name: matches
      matches:
        - path: {type: Exact, value: /a}
          method: POST
          headers: [{name: X-A, value: b}, {name: X-B, type: RegularExpression, value: "[0-9]+"}]
          queryParams: [{name: q, value: "1"}]
        - path: {type: RegularExpression, value: "/v[12]/.*"}
      timeouts: {request: 10s, backendRequest: 2s}
      retry: {attempts: 2, backoff: 100ms, codes: [503]}
      filters:
        - {type: RequestHeaderModifier, requestHeaderModifier: {set: [{name: A, value: "1"}], add: [{name: B, value: "2"}], remove: [C]}}
        - {type: ResponseHeaderModifier, responseHeaderModifier: {remove: [Server]}}
        - {type: URLRewrite, urlRewrite: {hostname: internal.example.com, path: {type: ReplacePrefixMatch, replacePrefixMatch: /x}}}
        - {type: RequestMirror, requestMirror: {backendRef: {name: web, port: 80}, fraction: {numerator: 1, denominator: 3}}}
        - {type: CORS, cors: {allowOrigins: ["https://*.example.com"], allowMethods: [GET], allowCredentials: true, maxAge: 60}}
      backendRefs:
        - {name: web, port: 80, weight: 0, filters: [{type: RequestHeaderModifier, requestHeaderModifier: {remove: [D]}}]}
    - name: redirect
      filters: [{type: RequestRedirect, requestRedirect: {scheme: https, port: 8443, path: {type: ReplaceFullPath, replaceFullPath: /b}, statusCode: 301}}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: b-partly, namespace: shop}
spec:
  parentRefs: [{name: web}]
  hostnames: [b.example.com]
  rules:
    - {matches: [{path: {type: RegularExpression, value: "/("}}], backendRefs: [{name: web, port: 80}]}
    - {filters: [{type: ExtensionRef, extensionRef: {group: example.com, kind: Filter, name: a}}], backendRefs: [{name: web, port: 80}]}
    - {matches: [{path: {value: /ok}}], backendRefs: [{name: web, port: 80}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: c-invalid, namespace: shop}
spec: {parentRefs: [{name: web}], rules: [{matches: [{headers: [{name: a, type: RegularExpression, value: "("}]}]}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: d-references, namespace: blog}
spec:
  parentRefs: [{name: web, namespace: shop}, {name: web, namespace: shop, sectionName: missing}, {name: web, namespace: shop, sectionName: grpc}]
  rules:
    - backendRefs: [{name: web, namespace: shop, port: 80}]
    - backendRefs: [{name: missing, port: 80}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: e-hostname, namespace: shop}
spec:
  parentRefs: [{name: web}]
  hostnames: [example.org]
  rules: [{backendRefs: [{name: outside, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: GRPCRoute
metadata: {name: f-grpc, namespace: shop}
spec:
  parentRefs: [{name: web}]
  hostnames: [b.example.com, grpc.example.com]
  rules:
    - {matches: [{method: {service: a.B, method: Get}}, {method: {service: a.B}}, {method: {method: Get.x}}], backendRefs: [{name: web, port: 80}]}
    - {matches: [{method: {type: RegularExpression, service: "a[.].*"}, headers: [{name: x, value: b}]}], backendRefs: [{name: web, port: 81}]}
