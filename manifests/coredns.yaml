# Cluster DNS. To add zones or change settings, create the ConfigMap coredns-custom in kube-system:
# a key NAME.server adds a server block, and NAME.override adds directives to the main block.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: coredns
  namespace: kube-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: system:coredns
rules:
  - apiGroups: [""]
    resources: [endpoints, services, pods, namespaces]
    verbs: [list, watch]
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: system:coredns
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: system:coredns
subjects:
  - kind: ServiceAccount
    name: coredns
    namespace: kube-system
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: coredns
  namespace: kube-system
data:
  Corefile: |
    .:53 {
        errors
        health :8080 {
            lameduck 5s
        }
        ready :8181
        kubernetes ${CLUSTER_DOMAIN} in-addr.arpa ip6.arpa {
            pods insecure
            fallthrough in-addr.arpa ip6.arpa
            startup_timeout 1s
        }
        prometheus :9153
        forward . /etc/resolv.conf {
            max_concurrent 1000
        }
        cache 30
        loop
        reload
        loadbalance
        import /etc/coredns/nodes/*.override
        import /etc/coredns/custom/*.override
    }
    import /etc/coredns/custom/*.server
  empty: |
    # CoreDNS warns at each reload if an import matches no file.
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: coredns
  namespace: kube-system
  labels:
    k8s-app: kube-dns
    app.kubernetes.io/name: coredns
spec:
  replicas: 1 # kelp adds one when there is a second node
  revisionHistoryLimit: 0
  strategy:
    type: RollingUpdate
    rollingUpdate:
      maxUnavailable: 0
  selector:
    matchLabels:
      k8s-app: kube-dns
  template:
    metadata:
      labels:
        k8s-app: kube-dns
      annotations: # by default, a pod in kube-system keeps its node from being scaled down
        cluster-autoscaler.kubernetes.io/safe-to-evict: "true"
    spec:
      priorityClassName: system-cluster-critical
      serviceAccountName: coredns
      dnsPolicy: Default
      nodeSelector:
        kubernetes.io/os: linux
      tolerations:
        - key: CriticalAddonsOnly
          operator: Exists
        - key: node-role.kubernetes.io/control-plane
          operator: Exists
          effect: NoSchedule
        # A cloud controller manager may need DNS before it has initialized a node.
        - {key: node.cloudprovider.kubernetes.io/uninitialized, operator: Exists, effect: NoSchedule}
        # The default is 300 s.
        - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
        - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
      topologySpreadConstraints: # of the replicas of one revision over the nodes that can run them
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels:
              k8s-app: kube-dns
          matchLabelKeys: [pod-template-hash]
      securityContext:
        seccompProfile:
          type: RuntimeDefault
        sysctls: # to listen on port 53 without root; only containerd 2 sets it by default
          - {name: net.ipv4.ip_unprivileged_port_start, value: "0"}
      containers:
        - name: coredns
          image: ${IMAGE_COREDNS}
          imagePullPolicy: IfNotPresent
          env:
            # Collect garbage more often: it saves memory, and costs little because few objects are
            # allocated.
            - {name: GOGC, value: "25"}
            # Detect an unreachable API server within 15 s instead of 45 s.
            - {name: HTTP2_READ_IDLE_TIMEOUT_SECONDS, value: "10"}
            - {name: HTTP2_PING_TIMEOUT_SECONDS, value: "5"}
          args: [-conf, /etc/coredns/Corefile]
          ports:
            - {name: dns, containerPort: 53, protocol: UDP}
            - {name: dns-tcp, containerPort: 53, protocol: TCP}
            - {name: metrics, containerPort: 9153, protocol: TCP}
          resources:
            limits: {memory: 170Mi}
            requests: {cpu: 100m, memory: 70Mi}
          # CoreDNS stays ready once it is ready, so a startup probe replaces the readiness probe. A
          # period of one second keeps the initial delay short.
          startupProbe:
            httpGet: {path: /ready, port: 8181}
            periodSeconds: 1
            failureThreshold: 600
          livenessProbe:
            httpGet: {path: /health, port: 8080}
            periodSeconds: 10
            timeoutSeconds: 120 # on a node that is short of CPU, a restart only adds an outage
            failureThreshold: 5
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop: [ALL]
            readOnlyRootFilesystem: true
            runAsNonRoot: true
            runAsUser: 65532
          volumeMounts:
            - {name: config, mountPath: /etc/coredns, readOnly: true}
            - {name: nodes, mountPath: /etc/coredns/nodes, readOnly: true}
            - {name: imports, mountPath: /etc/coredns/custom, readOnly: true}
      volumes:
        - name: config
          configMap:
            name: coredns
            items:
              - {key: Corefile, path: Corefile}
        - name: nodes # kelp writes the names of nodes
          configMap:
            name: coredns-nodes
            optional: true
        - name: imports
          projected:
            sources:
              - configMap: {name: coredns-custom, optional: true}
              - configMap:
                  name: coredns
                  optional: true
                  items:
                    - {key: empty, path: kelp-empty.override}
                    - {key: empty, path: kelp-empty.server}
---
apiVersion: v1
kind: Service
metadata:
  name: kube-dns
  namespace: kube-system
  labels:
    k8s-app: kube-dns
    kubernetes.io/cluster-service: "true"
    kubernetes.io/name: CoreDNS
  annotations:
    prometheus.io/port: "9153"
    prometheus.io/scrape: "true"
spec:
  clusterIP: ${CLUSTER_DNS}
  clusterIPs: ${CLUSTER_DNS_LIST}
  ipFamilyPolicy: ${IP_FAMILY_POLICY}
  trafficDistribution: PreferSameNode
  selector:
    k8s-app: kube-dns
  ports:
    - {name: dns, port: 53, targetPort: dns, protocol: UDP}
    - {name: dns-tcp, port: 53, targetPort: dns-tcp, protocol: TCP}
    - {name: metrics, port: 9153, targetPort: metrics, protocol: TCP}
