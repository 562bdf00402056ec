//go:build e2e

package e2e

import (
	"regexp"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

const inShop = "kelp kubectl -n shop "

// namespaceTest has a server with etcd, and a snapshot of the namespace shop without volumes.
type namespaceTest struct {
	*scenario.Server
	snapshot string
}

func TestNamespaceRestore(t *testing.T) {
	scenario.NeedHosts(t, 1)
	s := &namespaceTest{Server: scenario.OwnServer(t, scenario.SpecNamed("namespace"), "datastore: {kind: etcd}\n")}
	s.MustStartKelp(t)
	s.fill(t)
	s.snapshot = s.SaveSnapshot(t, "shop")
	s.MustShell(t, "kelp secrets-encrypt rotate")
	t.Run("show and bad input", s.show)
	if t.Run("an interrupted restore continues", s.deleteAndRestore) {
		t.Run("objects are as they were", s.checkObjects)
		t.Run("existing objects are kept", s.conflicts)
		t.Run("no pod starts without its data", s.lostData)
	}
}

func (s *namespaceTest) fill(t *testing.T) {
	s.MakeNamespace(t, "shop")
	s.Apply(t, shopDefinitions)
	s.AwaitOutput(t, inShop+"get databases -o name", "")
	s.MustKubectlInput(t, shopObjects, "-n", "shop", "apply", "--server-side", "-f", "-")
	s.AwaitPodNamed(t, "shop", "bare", scenario.VolumesBack)
	s.AwaitPodNamed(t, "shop", "db-0", scenario.VolumesBack)
	s.MustShell(t, `k() { `+inShop+`"$@"; }
k patch database main --subresource=status --type=merge -p '{"status": {"phase": "initialized"}}'
k patch secret db -p "metadata: {ownerReferences: [{apiVersion: example.test/v1, kind: Database, name: main, uid: $(k get database main -o jsonpath={.metadata.uid})}]}"
k set env deployment/web REVISION=2
k rollout status deployment/web --timeout=3m
k wait job/migrate --for=condition=Complete --timeout=3m
k exec db-0 -- sh -c 'echo precious >/data/file'
k exec bare -- sh -c 'echo one >/retained/file; echo two >/static/file'`)
}

// restore runs the restore with a flag, and checks its exit status and that its output matches patterns.
func (s *namespaceTest) restore(t *testing.T, flag string, status int, patterns ...string) {
	t.Helper()
	r, err := s.Exec(t.Context(), "", "sh", "-c", "kelp snapshot restore "+s.snapshot+" --namespace shop "+flag+" 2>&1")
	t.Log(r.Stdout)
	if err != nil || r.Code != status {
		t.Fatalf("exit status %d, %v; want %d", r.Code, err, status)
	}
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(r.Stdout) {
			t.Errorf("the output does not match %q", pattern)
		}
	}
}

func (s *namespaceTest) show(t *testing.T) {
	s.RunBlock(t, "recover.md", "show", scenario.Placeholders{"$SNAPSHOT", s.snapshot})
	s.AwaitOutput(t, "kelp snapshot show "+s.snapshot+" secret/db | sed -n 's/^  word: //p' | base64 -d", "swordfish")
	s.AwaitOutput(t, "kelp snapshot show "+s.snapshot+" svc -n shop -o name | xargs", "service/headless service/web")
	s.CheckError(t, "serviceaccount/default --namespace shop", "snapshot", "show", s.snapshot, "sa/default")
	s.CheckError(t, "there is no snapshot", "snapshot", "show", "absent")
	s.CheckError(t, `no namespace "shoe"`, "snapshot", "restore", s.snapshot, "-n", "shoe")
	s.CheckError(t, "invalid namespace", "snapshot", "restore", s.snapshot, "--namespace=")
	s.CheckError(t, "requires --namespace", "snapshot", "restore", s.snapshot, "--dry-run")
	s.CheckError(t, "cannot be used with", "snapshot", "restore", s.snapshot, "-n", "shop", "--drill")
	s.restore(t, "", 0, `\(unchanged: \d+\)`)
}

func (s *namespaceTest) deleteAndRestore(t *testing.T) {
	s.MustShell(t, "kelp kubectl delete namespace/shop; kelp kubectl delete crd/databases.example.test priorityclass/shop sc/retained pv/static")
	s.MustKubectl(t, "create", "service", "nodeport", "other", "--tcp=80", "--node-port=30081")
	s.Apply(t, absentWebhook)
	s.restore(t, "--dry-run", 0, "created +priorityclass", "default/other has taken 30081", "retained: .* keeps its current data")
	s.AwaitOutput(t, "kelp kubectl get --ignore-not-found namespace/shop priorityclass/shop", "")
	pid := s.MustShell(t, "kelp snapshot restore "+s.snapshot+" -n shop >/root/restore.log 2>&1 & echo $!")
	s.AwaitOutputWithin(t, scenario.VolumesBack, "grep -om1 'retrying database' /root/restore.log || cat /root/restore.log", "retrying database")
	s.MustShell(t, "kill -9 "+pid+"; kelp kubectl delete validatingwebhookconfiguration absent")
	s.restore(t, "", 0, "created +database", "created +secret/db", "conflict +service/web", `conflict: 1\)`)
}

func (s *namespaceTest) checkObjects(t *testing.T) {
	s.AwaitPodNamed(t, "shop", "bare", scenario.PodUp)
	s.AwaitPodNamed(t, "shop", "db-0", scenario.PodUp)
	s.AwaitDeployments(t, "shop", 1, scenario.PodUp)
	uid := func(name string) string { return s.MustShell(t, inShop+"get -o jsonpath={.metadata.uid} "+name) }
	for _, c := range [][2]string{
		{"exec db-0 -- cat /data/file", "precious"},
		{"exec bare -- cat /retained/file /static/file", "one\ntwo"},
		{"get secret db -o jsonpath={.data.word} | base64 -d", "swordfish"},
		{"get secret db -o jsonpath={..ownerReferences..uid}", uid("database/main")},
		{"get pvc data-db-0 -o jsonpath={..ownerReferences..uid}", uid("statefulset/db")},
		{"get database main -o jsonpath={.status.phase},{.spec.size}", "initialized,9007199254740993"},
		{"get serviceaccount default -o jsonpath={.imagePullSecrets..name}", "db"},
		{"get service headless -o jsonpath={.spec.clusterIP}", "None"},
		{"get service web -o 'jsonpath={.spec.ports[0].nodePort}'", "30080"},
		{"rollout history deployment/web | grep -o '^[0-9]' | xargs", "1 2"},
		{"get job migrate -o jsonpath={.status.succeeded},{.spec.suspend}", "1,false"},
		{"get pods -l job-name=migrate -o name", ""},
		{"get configmap settings -o jsonpath={..manager}", "kubectl"},
		{"get all,ns,pvc,secrets,sa,databases,controllerrevisions -o jsonpath={..manager} | grep -o 'kelp-restore\\|kubectl-set' | sort -u", "kubectl-set"},
	} {
		s.AwaitOutput(t, inShop+c[0], c[1])
	}
}

func (s *namespaceTest) conflicts(t *testing.T) {
	s.MustShell(t, inShop+"patch configmap settings -p 'data: {color: blue}'; "+inShop+"delete secret db")
	s.restore(t, "", 0, "conflict +configmap/settings: .* data.color", "created +secret/db", "created: 1,")
	s.AwaitOutput(t, inShop+"get configmap settings -o jsonpath={.data.color}", "blue")
}

func (s *namespaceTest) lostData(t *testing.T) {
	s.MustShell(t, inShop+"delete statefulset/db pvc/data-db-0 --ignore-not-found")
	s.AwaitOutputWithin(t, scenario.PodUp, "kelp volume list --deleted | grep -c data-db-0", "1")
	s.MustShell(t, "kelp volume purge --yes; "+inShop+"create quota none --hard=persistentvolumeclaims=0")
	s.AwaitOutput(t, inShop+"get quota none -o jsonpath={.status.used.persistentvolumeclaims}", "2")
	s.restore(t, "", 1, "failed +persistentvolumeclaim/data-db-0: .*exceeded quota", "failed +statefulset.apps/db: it could create an empty volume")
	s.MustShell(t, inShop+"delete quota none")
	s.restore(t, "", 1, "data-db-0: its pods wait: .*--allow-empty-volumes", "created +statefulset")
	s.AwaitOutput(t, inShop+"get pod db-0 -o jsonpath={.status.conditions..reason}", "Unschedulable")
	s.MustShell(t, inShop+"delete statefulset/db pvc/data-db-0 --ignore-not-found")
	s.restore(t, "--allow-empty-volumes", 0, "data-db-0: it starts empty")
	s.AwaitPodNamed(t, "shop", "db-0", scenario.PodUp)
	s.restore(t, "", 0, "conflict +persistentvolumeclaim/data-db-0: it exists with another volume")
}
