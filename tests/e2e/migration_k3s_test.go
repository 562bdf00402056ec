//go:build e2e

package e2e

import (
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// objectsOfK3s has objects of a user in several namespaces and in none, and one of k3s itself.
const objectsOfK3s = `
kelp kubectl create namespace shop
kelp kubectl apply --server-side --field-manager=helm -n shop -f - <<'END'
kind: List
apiVersion: v1
items:
- apiVersion: apiextensions.k8s.io/v1
  kind: CustomResourceDefinition
  metadata: {name: geese.example.com}
  spec:
    group: example.com
    scope: Namespaced
    names: {kind: Goose, plural: geese}
    versions: [{name: v1, served: true, storage: true, subresources: {status: {}}, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
- {apiVersion: v1, kind: ServiceAccount, metadata: {name: default}, imagePullSecrets: [{name: registry}]}
- {apiVersion: v1, kind: Service, metadata: {name: db}, spec: {type: NodePort, selector: {app: db}, ports: [{port: 80}]}}
- {apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: deny}, spec: {podSelector: {}}}
- {apiVersion: v1, kind: PersistentVolume, metadata: {name: media}, spec: {accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, hostPath: {path: /srv/media}}}
- {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: media}, spec: {storageClassName: "", accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
- {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: uploads}, spec: {accessModes: [ReadWriteMany], resources: {requests: {storage: 1Gi}}}}
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: web}
  spec:
    replicas: 2
    selector: {matchLabels: {app: web}}
    template:
      metadata: {labels: {app: web}}
      spec:
        terminationGracePeriodSeconds: 1
        containers: &containers [{name: c, image: "` + scenario.WebImage + `", imagePullPolicy: Never, volumeMounts: [{name: data, mountPath: /data}]}]
        volumes: [{name: data, persistentVolumeClaim: {claimName: uploads}}]
- apiVersion: apps/v1
  kind: StatefulSet
  metadata: {name: db}
  spec:
    selector: {matchLabels: {app: db}}
    template: {metadata: {labels: {app: db}}, spec: {containers: *containers}}
    volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]
END
kelp kubectl -n shop create ingress web --class=traefik --rule='shop.example.com/*=db:80'
kelp kubectl create clusterrolebinding shop --clusterrole=view --serviceaccount=shop:default
kelp kubectl -n kube-system create secret generic k3s-serving
kelp kubectl -n kube-system create secret generic sealing-key --from-literal=key=precious
kelp kubectl wait --for=condition=Established crd/geese.example.com
uid=$(echo '{"apiVersion": "example.com/v1", "kind": "Goose", "metadata": {"name": "one"}}' | kelp kubectl -n shop create -f - -o jsonpath='{.metadata.uid}')
kelp kubectl -n shop patch goose one --subresource=status --type=merge -p '{"status": {"phase": "initialized"}}'
kelp kubectl -n shop create -f - <<END
apiVersion: v1
kind: Secret
metadata: {name: owned, ownerReferences: [{apiVersion: example.com/v1, kind: Goose, name: one, uid: $uid, controller: true}]}
END
`

// migratedState prints what must be the same in both clusters.
const migratedState = `
kelp kubectl -n shop get geese,secrets,sa,svc,ing,netpol,pvc,deploy,rs,sts \
	-o custom-columns=:.kind,:.metadata.name,:.metadata.ownerReferences[*].name,:.status.phase,:.status.readyReplicas,:.imagePullSecrets,:.spec.ports[*].nodePort
kelp kubectl -n kube-system get secret/sealing-key clusterrolebinding/shop -o custom-columns=:.data,:.subjects
for workload in sts/db deploy/web; do kelp kubectl -n shop exec $workload -- sh -c 'stat -c "%u %a %Y" /data/file; md5sum /data/file'; done`

// The old cluster is one of kelp, with the commands and directories of k3s.
func TestMigrationFromK3s(t *testing.T) {
	scenario.NeedHosts(t, 2)
	old := scenario.OwnServer(t, scenario.SpecNamed("from-k3s"), "")
	want := imitateK3s(t, old)
	old.RunBlock(t, "migrate.md", "export", scenario.Placeholders{"k3s kubectl", "kelp kubectl"})
	old.RunBlock(t, "migrate.md", "stop", scenario.Placeholders{"k3s-killall.sh", "cp -a " + scenario.DataDir + "/storage /var/lib/rancher/k3s/"})
	saved := old.MustShell(t, "tar -C /var/lib -cz from-k3s | base64")
	scenario.Destroy(t, old)

	s := scenario.OwnServer(t, scenario.SpecNamed("to-kelp"), "")
	s.MustWriteFile(t, "/root/saved", saved)
	s.MustShell(t, "base64 -d /root/saved | tar -C /var/lib -xz; mv /var/lib/from-k3s/storage/*_uploads /var/lib/from-k3s/storage/DIRECTORY")
	s.RunBlock(t, "migrate.md", "settings", nil)
	s.MustStartKelp(t)
	agent := scenario.OwnHost(t, scenario.SpecNamed("to-agent"), "agent", scenario.AgentConfig(s, s.AgentToken(t)))
	agent.MustStartKelp(t)
	s.AwaitNode(t, agent.Name, scenario.Ready)

	s.MustShell(t, `kelp migrate /var/lib/from-k3s/objects.json --dry-run; test -z "$(kelp kubectl get namespace shop --ignore-not-found)"`)
	out := s.RunBlock(t, "migrate.md", "objects", nil)
	t.Log(out)
	if !strings.Contains(out, "secret/k3s-serving: it is part of k3s") || !strings.Contains(out, "kelp volume import shop/uploads") {
		t.Error("kelp migrate does not report what it has skipped")
	}
	s.AwaitOutput(t, "kelp kubectl -n shop get pods -o jsonpath='{.items[*].status.conditions[0].reason}'", "Unschedulable Unschedulable Unschedulable")
	s.RunBlock(t, "migrate.md", "volumes", nil)
	s.RunBlock(t, "migrate.md", "stream", scenario.Placeholders{"ssh worker-1 ", "", "--node worker-1", "--node " + agent.Name})
	s.RunBlock(t, "migrate.md", "manifests", nil)
	s.AwaitOutputWithin(t, 2*scenario.PodUp, migratedState, want)
	s.AwaitOutput(t, "kelp kubectl -n shop get secret owned -o jsonpath='{.metadata.labels.from}'", "manifest")
	if out := s.RunBlock(t, "migrate.md", "objects", nil); strings.Contains(out, "created    shop") {
		t.Errorf("a second run has created objects:\n%s", out)
	}
	checkSharedClaimFollowsItsVolume(t, s, agent)
	s.AwaitOutputWithin(t, 2*scenario.PodUp, migratedState, want)
}

// imitateK3s starts the old cluster, and returns its migratedState.
func imitateK3s(t *testing.T, old *scenario.Server) string {
	old.MustStartKelp(t)
	old.MustShell(t, objectsOfK3s)
	old.MustWriteFile(t, "/etc/rancher/k3s/config.yaml", scenario.Block(t, "migrate.md", "config"))
	old.MustWriteFile(t, "/etc/rancher/k3s/registries.yaml", "mirrors:\n  docker.io:\n    endpoint: [https://registry.example:5000]\n")
	old.MustWriteFile(t, "/var/lib/rancher/k3s/server/manifests/shop.yaml", "apiVersion: v1\nkind: Secret\nmetadata: {name: owned, namespace: shop, labels: {from: manifest}}\n")
	old.AwaitOutputWithin(t, 2*scenario.PodUp, "kelp kubectl -n shop get deploy,sts -o jsonpath='{.items[*].status.readyReplicas}'", "2 1")
	old.AwaitOutput(t, "kelp kubectl -n shop get pvc media -o jsonpath={.status.phase}", "Bound")
	old.MustShell(t, "for dir in "+scenario.DataDir+"/storage/*_shop_*; do { echo $dir; seq 500000; } >$dir/file; chown 999 $dir/file; done")
	return old.MustShell(t, migratedState)
}

// checkSharedClaimFollowsItsVolume grows a claim with two pods on the agent, moves it, and loses its node.
func checkSharedClaimFollowsItsVolume(t *testing.T, s, agent *scenario.Server) {
	await := func(node string) {
		t.Helper()
		s.AwaitOutputWithin(t, 2*scenario.PodUp, `kelp kubectl -n shop get pvc uploads -o jsonpath='{.status.capacity.storage} {.status.accessModes[0]} '
			kelp kubectl -n shop get pods -l app=web -o jsonpath='{.items[*].spec.nodeName}'`, "3Gi ReadWriteMany "+node+" "+node)
		s.AwaitEvent(t, "shop", "uploads", "all its pods run on node "+node)
	}
	s.MustShell(t, "kelp volume backup shop/uploads")
	s.MustKubectl(t, "-n", "shop", "patch", "pvc", "uploads", "-p", `{"spec": {"resources": {"requests": {"storage": "3Gi"}}}}`)
	await(agent.Name)
	s.MustShell(t, "kelp volume restore shop/uploads --node "+s.Name)
	await(s.Name)
	s.MustShell(t, "kelp volume move shop/uploads "+agent.Name)
	await(agent.Name)
	scenario.Destroy(t, agent)
	s.AwaitOutputWithin(t, scenario.Ready, "kelp node lost --yes "+agent.Name+" >/dev/null", "")
	await(s.Name)
}
