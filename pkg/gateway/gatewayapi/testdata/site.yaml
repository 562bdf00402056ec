# A site with HTTP and HTTPS on the addresses of the nodes, and a port that only kelp's Service for
# it leads to.
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: {name: kelp, generation: 1}
spec: {controllerName: kelp.io/gateway}
---
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: {name: other}
spec: {controllerName: example.com/gateway}
---
apiVersion: v1
kind: Service
metadata: {name: gateway, namespace: kelp-gateway}
spec: {type: LoadBalancer, selector: {app: gateway}, externalTrafficPolicy: Local, ports: [{name: http, port: 80}]}
status: {loadBalancer: {ingress: [{ip: 192.0.2.11}, {ip: 192.0.2.10}]}}
---
apiVersion: v1
kind: Service
metadata: {name: port-8080, namespace: kelp-gateway, labels: {kelp.io/gateway-source: gateway-api}}
spec: {type: LoadBalancer, ports: [{port: 8080, targetPort: 20007}]}
status: {loadBalancer: {ingress: [{ip: 192.0.2.10}]}}
---
apiVersion: v1
kind: Service
metadata: {name: port-9000, namespace: kelp-gateway, labels: {kelp.io/gateway-source: gateway-api}}
spec: {type: LoadBalancer, ports: [{port: 9000, targetPort: 20001}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: web, namespace: shop, generation: 3}
spec:
  gatewayClassName: kelp
  listeners:
    - {name: http, port: 80, protocol: HTTP}
    - {name: https, port: 443, protocol: HTTPS, hostname: "*.example.com"}
    - {name: admin, port: 8080, protocol: HTTP}
    - {name: new, port: 8443, protocol: HTTPS}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: foreign, namespace: shop}
spec: {gatewayClassName: other, listeners: [{name: http, port: 80, protocol: HTTP}]}
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: shop}
spec: {ports: [{name: http, port: 80}, {name: stream, port: 81, appProtocol: kubernetes.io/h2c}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: web, namespace: shop, generation: 2, creationTimestamp: "2026-01-02T03:04:05Z", annotations: {kelp.io/certificates: internal}}
spec:
  parentRefs: [{name: web, sectionName: http}, {name: web, sectionName: https}, {name: foreign}]
  hostnames: [www.example.com, example.org]
  rules: [{backendRefs: [{name: web, port: 80, weight: 9}, {name: web, port: 81}]}]
status:
  parents: [{parentRef: {name: foreign}, controllerName: example.com/gateway, conditions: []}]
