# Gateways with addresses of their own, one that keeps those of the nodes, and one that gets them
# because no address is free.
# addresses: 198.51.100.0/30
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: {name: kelp}
spec: {controllerName: kelp.io/gateway}
---
apiVersion: v1
kind: Service
metadata: {name: gateway, namespace: kelp-gateway}
spec: {type: LoadBalancer, selector: {app: gateway}, ipFamilyPolicy: SingleStack, ports: [{name: http, port: 80}]}
status: {loadBalancer: {ingress: [{ip: 192.0.2.10}]}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: new, namespace: shop}
spec:
  gatewayClassName: kelp
  infrastructure: {labels: {team: shop}, annotations: {dns: "yes", kelp.io/own-address: Gateway/bank/web, kelp.io/other: ignored}}
  listeners: [{name: http, port: 80, protocol: HTTP}, {name: https, port: 443, protocol: HTTPS}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: old, namespace: shop}
spec: {gatewayClassName: kelp, listeners: [{name: http, port: 80, protocol: HTTP}]}
status: {addresses: [{type: IPAddress, value: 192.0.2.10}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: requested, namespace: shop}
spec: {gatewayClassName: kelp, addresses: [{value: 198.51.100.2}], listeners: [{name: http, port: 80, protocol: HTTP}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: requested-node, namespace: shop}
spec: {gatewayClassName: kelp, addresses: [{value: 192.0.2.10}], listeners: [{name: http, port: 80, protocol: HTTP}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: unusable, namespace: shop}
spec: {gatewayClassName: kelp, addresses: [{value: 203.0.113.1}], listeners: [{name: http, port: 80, protocol: HTTP}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: unsupported, namespace: shop}
spec: {gatewayClassName: kelp, addresses: [{type: Hostname, value: example.com}], listeners: [{name: http, port: 80, protocol: HTTP}]}
---
apiVersion: v1
kind: Service
metadata: {name: gateway-0123456789-80, namespace: kelp-gateway, labels: {kelp.io/gateway-source: gateway-api}, annotations: {kelp.io/own-address: Gateway/shop/late}}
spec: {type: LoadBalancer, ports: [{port: 80, targetPort: 20042}]}
status: {conditions: [{type: LoadBalancerPortsError, status: "True", reason: NoFreeAddress}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: late, namespace: shop}
spec: {gatewayClassName: kelp, listeners: [{name: http, port: 80, protocol: HTTP}]}
