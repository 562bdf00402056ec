//go:build e2e

package e2e

import "github.com/kelp-project/kelp/tests/internal/scenario"

// shopDefinitions are the cluster-wide objects that shopObjects need.
const shopDefinitions = `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: databases.example.test}
spec:
  group: example.test
  scope: Namespaced
  names: {kind: Database, plural: databases}
  versions: [{name: v1, served: true, storage: true, subresources: {status: {}}, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
---
{apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: shop}, value: 7}
---
{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: retained}, provisioner: rancher.io/local-path, reclaimPolicy: Retain, volumeBindingMode: WaitForFirstConsumer}
---
{apiVersion: v1, kind: PersistentVolume, metadata: {name: static}, spec: {storageClassName: static, capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], hostPath: {path: /var/tmp/static, type: DirectoryOrCreate}}}
`

const (
	shopPod   = `terminationGracePeriodSeconds: 0, containers: [{name: web, image: "` + scenario.WebImage + `"`
	shopClaim = `accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}`
)

// shopObjects has an object for each rule of the restore of a namespace.
const shopObjects = `apiVersion: v1
kind: List
items:
- {apiVersion: example.test/v1, kind: Database, metadata: {name: main}, spec: {size: 9007199254740993}}
- {apiVersion: v1, kind: Secret, metadata: {name: db}, stringData: {word: swordfish}}
- {apiVersion: v1, kind: ConfigMap, metadata: {name: settings}, data: {color: red}}
- {apiVersion: v1, kind: ServiceAccount, metadata: {name: default}, imagePullSecrets: [{name: db}]}
- {apiVersion: v1, kind: ResourceQuota, metadata: {name: quota}, spec: {hard: {pods: "9"}}}
- {apiVersion: v1, kind: Service, metadata: {name: headless}, spec: {clusterIP: None, selector: {app: db}}}
- {apiVersion: v1, kind: Service, metadata: {name: web}, spec: {type: NodePort, selector: {app: web}, ports: [{name: a, port: 80, nodePort: 30080}, {name: b, port: 81, nodePort: 30081}]}}
- {apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: web}, spec: {defaultBackend: {service: {name: web, port: {number: 80}}}}}
- {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: retained}, spec: {storageClassName: retained, ` + shopClaim + `}}
- {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: static}, spec: {storageClassName: static, ` + shopClaim + `}}
- {apiVersion: batch/v1, kind: Job, metadata: {name: migrate}, spec: {template: {spec: {restartPolicy: Never, ` + shopPod + `, command: ["true"]}]}}}}
- {apiVersion: batch/v1, kind: CronJob, metadata: {name: leap}, spec: {schedule: "0 0 29 2 *", jobTemplate: {spec: {template: {spec: {restartPolicy: Never, ` + shopPod + `}]}}}}}}
- {apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: {priorityClassName: shop, ` + shopPod + `}]}}}}
- apiVersion: v1
  kind: Pod
  metadata: {name: bare}
  spec: {` + shopPod + `, volumeMounts: [{name: a, mountPath: /retained}, {name: b, mountPath: /static}]}],
    volumes: [{name: a, persistentVolumeClaim: {claimName: retained}}, {name: b, persistentVolumeClaim: {claimName: static}}]}
- apiVersion: apps/v1
  kind: StatefulSet
  metadata: {name: db}
  spec:
    selector: {matchLabels: {app: db}}
    persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete}
    volumeClaimTemplates: [{metadata: {name: data}, spec: {` + shopClaim + `}}]
    template: {metadata: {labels: {app: db}}, spec: {` + shopPod + `, volumeMounts: [{name: data, mountPath: /data}]}]}}
`

// absentWebhook rejects new Databases, because its Service does not exist.
const absentWebhook = `apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: absent}
webhooks:
- name: absent.example.test
  admissionReviewVersions: [v1]
  sideEffects: None
  clientConfig: {service: {namespace: shop, name: absent}}
  rules: [{apiGroups: [example.test], apiVersions: [v1], resources: [databases], operations: [CREATE]}]
`
