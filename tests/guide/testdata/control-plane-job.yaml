# A nightly job that selects the nodes of the control plane by kubeadm's label.
apiVersion: batch/v1
kind: CronJob
metadata: {name: nightly, namespace: kube-system}
spec:
  concurrencyPolicy: Forbid
  schedule: "0 2 * * *"
  jobTemplate:
    spec:
      template:
        spec:
          containers: [{name: main, image: "kelp.local/busybox:v1.35.0", command: ["true"]}]
          hostNetwork: true
          nodeSelector: {node-role.kubernetes.io/control-plane: ""}
          restartPolicy: OnFailure
          tolerations: [{effect: NoSchedule, operator: Exists}]
