# Runs the cluster autoscaler for AWS on a kelp server. Before you apply it:
#
# 1. Create the service account cluster-autoscaler with the autoscaler's RBAC rules, and give it
#    credentials for AWS.
# 2. Replace my-cluster with the name that you passed to tag-group.sh, and set your region.
# 3. Choose the image for the minor version of Kubernetes that "kelp --version" shows.
apiVersion: apps/v1
kind: Deployment
metadata: {name: cluster-autoscaler, namespace: kube-system}
spec:
  replicas: 1
  selector: {matchLabels: {app: cluster-autoscaler}}
  template:
    metadata:
      labels: {app: cluster-autoscaler}
      annotations: {prometheus.io/port: "8085", prometheus.io/scrape: "true"}
    spec:
      # Servers are outside the group, so the autoscaler never removes its own node.
      nodeSelector: {node-role.kubernetes.io/control-plane: ""}
      tolerations: [{key: node-role.kubernetes.io/control-plane, effect: NoSchedule}]
      serviceAccountName: cluster-autoscaler
      volumes: [{name: cas, hostPath: {path: /etc/ssl/certs/ca-certificates.crt}}]
      containers:
      - name: autoscaler
        image: registry.k8s.io/autoscaling/cluster-autoscaler:v1.37.0
        env: [{name: AWS_REGION, value: us-west-2}]
        command: [./cluster-autoscaler]
        args:
        # Which groups it manages.
        - --cloud-provider=aws
        - --node-group-auto-discovery=asg:tag=k8s.io/cluster-autoscaler/enabled,k8s.io/cluster-autoscaler/my-cluster
        # How it adds nodes.
        - --balance-similar-node-groups
        - --expander=least-waste
        - --max-node-provision-time=15m
        # When it removes nodes. Local volumes on a removed node are lost.
        - --scale-down-delay-after-add=10m
        - --scale-down-enabled=true
        - --scale-down-unneeded-time=10m
        - --scale-down-utilization-threshold=0.5
        - --skip-nodes-with-local-storage=false
        - --skip-nodes-with-system-pods=false
        # What it logs.
        - --stderrthreshold=info
        - --v=4
        ports: [{name: http, containerPort: 8085}]
        resources: {limits: {cpu: 100m, memory: 300Mi}, requests: {cpu: 100m, memory: 300Mi}}
        volumeMounts: [{name: cas, mountPath: /etc/ssl/certs/ca-certificates.crt, readOnly: true}]
