apiVersion: v1
kind: ServiceAccount
metadata: {name: traefik}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: traefik}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: cluster-admin}
subjects: [{kind: ServiceAccount, name: traefik, namespace: default}]
---
apiVersion: v1
kind: Pod
metadata: {name: traefik, labels: {app: traefik}}
spec:
  serviceAccountName: traefik
  containers:
    - name: traefik
      image: kelp.test/traefik:3
      args:
        - --global.checkNewVersion=false
        - --global.sendAnonymousUsage=false
        - --entryPoints.web.address=:8000
        - --entryPoints.web.asDefault
        - --entryPoints.tcp.address=:9000
        - --providers.kubernetesCRD
        - --providers.kubernetesIngress
---
apiVersion: v1
kind: Service
metadata: {name: traefik}
spec:
  type: LoadBalancer
  selector: {app: traefik}
  ports: [{name: web, port: 80, targetPort: 8000}, {name: tcp, port: 9000}]
---
apiVersion: networking.k8s.io/v1
kind: IngressClass
metadata: {name: kelp}
spec: {controller: traefik.io/ingress-controller}
---
apiVersion: traefik.io/v1alpha1
kind: IngressRouteTCP
metadata: {name: demo}
spec:
  entryPoints: [tcp]
  routes: [{match: "HostSNI(`*`)", services: [{name: demo, port: 80}]}]
