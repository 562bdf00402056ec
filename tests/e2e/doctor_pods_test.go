//go:build e2e

package e2e

import (
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// failingPods cannot run, each for another reason.
const failingPods = `
apiVersion: v1
kind: Pod
metadata: {name: large, namespace: doctor}
spec: {containers: [{name: c, image: ` + scenario.WebImage + `, resources: {requests: {cpu: "1000"}}}]}
---
apiVersion: v1
kind: Pod
metadata: {name: picky, namespace: doctor}
spec: {nodeSelector: {disk: ssd}, containers: [{name: c, image: ` + scenario.WebImage + `}]}
---
apiVersion: v1
kind: Pod
metadata: {name: absent, namespace: doctor}
spec: {containers: [{name: c, image: "example.test/absent:1", imagePullPolicy: Never}]}
---
apiVersion: v1
kind: Pod
metadata: {name: elsewhere, namespace: doctor}
spec: {containers: [{name: c, image: "127.0.0.1:1/elsewhere:1"}]}
---
apiVersion: v1
kind: Pod
metadata: {name: unset, namespace: doctor}
spec: {containers: [{name: c, image: ` + scenario.WebImage + `, imagePullPolicy: Never, env: [{name: A, valueFrom: {configMapKeyRef: {name: nothing, key: a}}}]}]}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data, namespace: doctor}
spec: {storageClassName: fast, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: unbound, namespace: doctor}
spec: {volumes: [{name: v, persistentVolumeClaim: {claimName: data}}], containers: [{name: c, image: ` + scenario.WebImage + `}]}
---
apiVersion: v1
kind: Pod
metadata: {name: ending, namespace: doctor}
spec: {containers: [{name: c, image: ` + scenario.WebImage + `, imagePullPolicy: Never, command: [sh, -c, "exit 7"]}]}
---
apiVersion: v1
kind: Pod
metadata: {name: greedy, namespace: doctor}
spec: {containers: [{name: c, image: ` + scenario.WebImage + `, imagePullPolicy: Never, command: [sh, -c, "a=aaaa; while :; do a=$a$a; done"], resources: {limits: {memory: 24Mi}}}]}
---
apiVersion: v1
kind: Pod
metadata: {name: misnamed, namespace: doctor}
spec: {containers: [{name: c, image: "example.test/No:1"}]}
---
apiVersion: v1
kind: Pod
metadata: {name: unmounted, namespace: doctor}
spec: {volumes: [{name: v, secret: {secretName: nothing}}], containers: [{name: c, image: ` + scenario.WebImage + `, volumeMounts: [{name: v, mountPath: /v}]}]}
---
apiVersion: v1
kind: Pod
metadata: {name: unseen, namespace: doctor}
spec: {schedulerName: another, containers: [{name: c, image: ` + scenario.WebImage + `}]}
---
apiVersion: v1
kind: Pod
metadata: {name: kept, namespace: doctor, finalizers: [example.test/keep]}
spec: {containers: [{name: c, image: ` + scenario.WebImage + `, imagePullPolicy: Never}]}
---
apiVersion: v1
kind: Pod
metadata: {name: gated, namespace: doctor}
spec: {schedulingGates: [{name: example.test/wait}], containers: [{name: c, image: ` + scenario.WebImage + `}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: two, namespace: doctor-quota}
spec:
  replicas: 2
  selector: {matchLabels: {app: two}}
  template:
    metadata: {labels: {app: two}}
    spec: {terminationGracePeriodSeconds: 1, containers: [{name: c, image: ` + scenario.WebImage + `, imagePullPolicy: Never}]}
`

// unschedulablePods cannot be scheduled because of other pods.
const unschedulablePods = `
apiVersion: v1
kind: Pod
metadata: {name: lonely, namespace: doctor}
spec:
  affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: missing}}}]}}
  containers: [{name: c, image: ` + scenario.WebImage + `}]
---
apiVersion: v1
kind: Pod
metadata: {name: host, namespace: doctor, labels: {app: host}}
spec: {containers: [{name: c, image: ` + scenario.WebImage + `, imagePullPolicy: Never, ports: [{containerPort: 80, hostPort: 8099}]}]}
---
apiVersion: v1
kind: Pod
metadata: {name: guest, namespace: doctor}
spec: {containers: [{name: c, image: ` + scenario.WebImage + `, ports: [{containerPort: 80, hostPort: 8099}]}]}
---
apiVersion: v1
kind: Pod
metadata: {name: shy, namespace: doctor}
spec:
  affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: host}}}]}}
  containers: [{name: c, image: ` + scenario.WebImage + `}]
`

func TestDoctorReportsWhyPodsDoNotRun(t *testing.T) {
	scenario.FullOnly(t)
	s := scenario.SharedServer(t)
	scenario.CheckAdvice(t)
	s.Namespace(t, "doctor")
	s.Namespace(t, "doctor-quota")
	s.MustKubectl(t, "-n", "doctor-quota", "create", "quota", "small", "--hard=pods=1")
	s.AwaitOutput(t, "kelp kubectl -n doctor-quota get quota small -o jsonpath={.status.used.pods}", "0") // it applies only with a status
	s.Apply(t, failingPods)
	s.MustKubectl(t, "-n", "doctor", "delete", "pod", "kept", "--grace-period=1", "--wait=false")
	defer s.MustKubectl(t, "-n", "doctor", "patch", "pod", "kept", "-p", `{"metadata":{"finalizers":null}}`)
	s.AwaitDiagnoses(t, scenario.PodUp, "problem", [][]string{
		{"pods: pod doctor/large is Pending", "insufficient cpu on 1 node (requested 1k, largest node has"},
		{"pods: pod doctor/picky is Pending", "1 node excluded by node selector or affinity: disk=ssd", "kelp kubectl get nodes --show-labels"},
		{"pods: pod doctor/absent: container c cannot start (ErrImageNeverPull)", "is not on the node, and imagePullPolicy is Never", scenario.ImagesDir},
		{"pods: pod doctor/elsewhere: container c cannot pull its image", "the registry is unreachable", "registries.yaml"},
		{"pods: pod doctor/unset: container c cannot start", "ConfigMap nothing does not exist", "kelp kubectl -n doctor describe pod unset"},
		{"pods: pod doctor/unbound is Pending", `PersistentVolumeClaim data is not bound: StorageClass "fast" does not exist (available: local-path)`, "describe pvc data"},
		{"pods: replicaset doctor-quota/two-", "cannot create pods", "exceeded quota: small", "describe resourcequota"},
		{"pods: pod doctor/ending: container c is in a crash loop", "it exited with status 7", "kelp kubectl -n doctor logs ending -c c --previous"},
		{"pods: pod doctor/greedy: container c is in a crash loop", "it used more memory than its limit", "--previous"},
		{"pods: pod doctor/misnamed: container c cannot start", `"example.test/No:1" is not a valid image name`, "describe pod misnamed"},
		{"pods: pod doctor/unmounted is Pending on node ", "Secret nothing does not exist", "describe pod unmounted"},
		{"pods: pod doctor/unseen is Pending", `it requests the scheduler "another", which did not process it`, "describe pod unseen"},
	}...)
	s.AwaitDiagnosis(t, scenario.Soon, "warning", "pods: pod doctor/gated is Pending", "it has scheduling gates", "describe pod gated")
	s.MustKubectl(t, "-n", "doctor", "delete", "pods", "--all", "--grace-period=1", "--wait=false")
	s.Apply(t, unschedulablePods)
	s.AwaitDiagnoses(t, scenario.PodUp, "problem",
		[]string{"pods: pod doctor/lonely is Pending", "1 node excluded by pod affinity", "--show-labels"},
		[]string{"pods: pod doctor/guest is Pending", "1 node where the host port is in use", "another hostPort"},
		[]string{"pods: pod doctor/shy is Pending", "1 node excluded by pod anti-affinity", "relax the anti-affinity"})
	s.MustKubectl(t, "-n", "doctor", "delete", "pods", "lonely", "guest", "shy") // they would share the next findings
	node := s.Node(t).Name
	s.MustKubectl(t, "cordon", node)
	defer s.MustKubectl(t, "uncordon", node)
	s.MustKubectl(t, "taint", "node", node, "example.test/taint=kept:NoSchedule")
	defer s.Kelp(t, "kubectl", "taint", "node", node, "example.test/taint-") // fails if it is gone
	pod := strings.Split(failingPods, "---")[0]
	s.Apply(t, strings.NewReplacer("large", "late", `"1000"`, "1m").Replace(pod))
	s.AwaitDiagnosis(t, scenario.PodUp, "problem", "pods: pod doctor/late is Pending", "1 node cordoned: "+node, "kelp kubectl uncordon")
	s.AwaitDiagnosis(t, scenario.Soon, "warning", "nodes: node "+node+" is cordoned", "kelp kubectl uncordon "+node).Follow(t, "uncordon")
	s.MustKubectl(t, "-n", "doctor", "delete", "pod", "late", "--grace-period=1")
	s.Apply(t, strings.NewReplacer("large", "tainted", `"1000"`, "1m").Replace(pod))
	s.AwaitDiagnosis(t, scenario.PodUp, "problem", "pods: pod doctor/tainted is Pending", "1 node with untolerated taints: example.test/taint=kept:NoSchedule on "+node, "kelp kubectl taint node").
		Follow(t, "taint node", "NODE", node, "KEY", "example.test/taint")
	s.AwaitDiagnosis(t, 3*scenario.Soon, "problem", "pods: pod doctor/kept is stuck in Terminating", "its finalizers were not removed: example.test/keep", "describe pod kept")
}

// unserved are objects that no controller serves.
const unserved = `
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: web, namespace: unserved}
spec: {ingressClassName: unserved, defaultBackend: {service: {name: web, port: {number: 80}}}}
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: unserved}
spec: {type: LoadBalancer, loadBalancerClass: example.test/unserved, ports: [{port: 80}]}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data, namespace: unserved}
spec: {storageClassName: unserved, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
`

func TestDoctorReportsUnservedObjects(t *testing.T) {
	scenario.FullOnly(t)
	s := scenario.SharedServer(t)
	s.Namespace(t, "unserved")
	s.Apply(t, unserved)
	s.AwaitDiagnoses(t, scenario.PodUp, "problem",
		[]string{"services: Ingress unserved/web is not served", `IngressClass "unserved" does not exist`},
		[]string{"services: Service unserved/web of type LoadBalancer has no address", "its loadBalancerClass example.test/unserved belongs to another controller", "describe service web"},
		[]string{"volumes: PersistentVolumeClaim unserved/data is not bound", `StorageClass "unserved" does not exist`, "describe pvc data"})
}

// closedBroker listens only on localhost, and has no probe. Later it opens the other port of its Service.
const closedBroker = `
apiVersion: v1
kind: Pod
metadata: {name: broker, namespace: closed, labels: {app: broker}}
spec:
  terminationGracePeriodSeconds: 1
  containers:
  - name: c
    image: ` + scenario.WebImage + `
    command: [sh, -c, "httpd -p 127.0.0.1:1883; until [ -e /tmp/open ]; do sleep 1; done; exec httpd -f -p 9001"]
---
apiVersion: v1
kind: Service
metadata: {name: broker, namespace: closed}
spec: {type: NodePort, selector: {app: broker}, ports: [{name: mqtt, port: 1883}, {name: web, port: 9001}]}
`

func TestServiceThatRefusesConnectionsNeedsAttention(t *testing.T) {
	scenario.FullOnly(t)
	s := scenario.SharedServer(t)
	s.Namespace(t, "closed")
	s.Apply(t, closedBroker)
	const failing = "kelp status | tail -n 1 | grep -c '1 service failing' || true"
	s.AwaitOutputWithin(t, scenario.PodUp+time.Minute, failing, "1")
	s.MustShell(t, "kelp status --wait")
	s.AwaitDiagnosis(t, scenario.Soon, "warning", "Service closed/broker refuses connections", "listens on port 1883, but only on localhost")
	s.MustKubectl(t, "-n", "closed", "exec", "broker", "--", "touch", "/tmp/open")
	s.AwaitOutput(t, failing, "0")
}
