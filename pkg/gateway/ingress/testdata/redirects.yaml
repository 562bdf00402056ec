# A redirect to another site, on one entry point of Traefik.
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: moved
  namespace: shop
  annotations:
    nginx.ingress.kubernetes.io/permanent-redirect: https://new.example.com$request_uri
    nginx.ingress.kubernetes.io/permanent-redirect-code: "308"
    traefik.ingress.kubernetes.io/router.entrypoints: websecure
    traefik.ingress.kubernetes.io/router.pathmatcher: Path
    traefik.ingress.kubernetes.io/router.priority: "10"
spec:
  rules:
    - host: old.example.com
      http: {paths: [{path: /page, pathType: ImplementationSpecific, backend: {service: {name: web, port: {number: 80}}}}]}
