//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

const exposedSite = `
apiVersion: v1
kind: Pod
metadata: {name: site, labels: {app: site}}
spec: {terminationGracePeriodSeconds: 1, containers: [{name: c, image: ` + scenario.WebImage + `}]}
---
apiVersion: v1
kind: Service
metadata: {name: site}
spec: {selector: {app: site}, ports: [{port: 8080}]}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: site}
spec: {defaultBackend: {service: {name: site, port: {number: 8080}}}}
---`

// exposureProbes has a command for each row of the table in the security model. It succeeds if it gets through.
var exposureProbes = map[string]string{
	"the site":                             `$network curl -sf -m 3 http://$server/`,
	"the health of the API server":         `$network curl -skf -m 3 https://$server:6443/readyz`,
	"objects of the API":                   `$network curl -skf -m 3 $credentials https://$server:6443/api/v1/namespaces/default/pods`,
	"the kubelet's list of pods":           `$network curl -skf -m 3 $credentials https://$server:10250/pods`,
	"the port of the database's Service":   `$network nc -z -w 3 $service 5432`,
	"the port of the database's pod":       `$network nc -z -w 3 $pod 5432`,
	"the files of the database":            `$files sh -c 'cat ` + scenario.DataDir + `/storage/*/PG_VERSION'`,
	"the datastore, the keys or the token": `$files sh -c 'cd ` + scenario.DataDir + `/server && { cat token || cat tls/*.key || cat db/*.db; }'`,
	"the administrator's kubeconfig":       `$files cat /etc/kelp/kubeconfig.yaml`,
	"a socket of kelp or containerd":       `$files sh -c "for s in $sockets; do test -w \$s && exit; done; false"`,
}

// exposureTable returns the rows of that table: for each thing, whether another host, a local account and a pod get it.
func exposureTable(t *testing.T) map[string][]string {
	t.Helper()
	page, err := os.ReadFile("../../docs/internals/security.md")
	if err != nil {
		t.Fatal(err)
	}
	_, table, _ := strings.Cut(string(page), "| what | another host | a local account | a pod |\n|---|---|---|---|\n")
	table, _, _ = strings.Cut(table, "\n\n")
	rows := map[string][]string{}
	for line := range strings.Lines(table) {
		cells := strings.Split(strings.Trim(line, "| \n"), " | ")
		rows[cells[0]] = cells[1:]
	}
	return rows
}

func TestDefaultServerExposesOnlyWhatTheModelLists(t *testing.T) {
	scenario.NeedHosts(t, 2)
	s := scenario.OwnServer(t, scenario.SpecNamed("exposed"), scenario.WithGateway)
	s.MustStartKelp(t)
	stranger := scenario.BareHost(t, "stranger")
	stranger.MustShell(t, "ip route add 10.42.0.0/15 via "+s.Address)
	s.ImportStandIns(t, scenario.PostgresImage)
	s.Apply(t, exposedSite+fmt.Sprintf(plainDeployment, "db", 1, "/var/lib/postgresql/data", 5432,
		"image: "+scenario.PostgresImage.Name+"\n        env: [{name: POSTGRES_PASSWORD, value: example}]"))
	s.AwaitPod(t, "default", "app=site", scenario.PodUp)
	addresses := fmt.Sprintf("server=%s pod=%s service=%s sockets=%q network= files= credentials=\n", s.Address,
		s.AwaitPod(t, "default", "app=db", scenario.PodUp).Status.PodIP,
		s.MustKubectl(t, "get", "service", "db", "-o", "jsonpath={.spec.clusterIP}"), s.MustShell(t, "find /run/kelp -xdev -type s | xargs"))
	s.MustShell(t, `kelp kubectl exec site -- cat /var/run/secrets/kubernetes.io/serviceaccount/token | sed 's/^/Authorization: Bearer /' >/root/of-pod
		kelp kubectl create clusterrolebinding control --clusterrole=cluster-admin --serviceaccount=kube-public:default
		kelp kubectl -n kube-public create token default | sed 's/^/Authorization: Bearer /' >/root/of-root`)
	getsThrough := func(on *scenario.Server, who, probe string) bool {
		return on.MustShell(t, addresses+who+"\nif "+probe+" >/dev/null 2>&1; then echo yes; fi") == "yes"
	}
	for what, probe := range exposureProbes { // which also shows that each probe works
		hosts.Eventually(t, scenario.Ready, "root gets "+what, func(context.Context) error {
			if !getsThrough(s, "credentials='-H @/root/of-root'", probe) {
				return errors.New("it does not")
			}
			return nil
		})
	}
	const nobody = "'setpriv --reuid=65534 --regid=65534 --clear-groups'"
	const inPod = `network="nsenter -n -t $(kelp crictl inspectp -o go-template --template '{{.info.pid}}' "$(kelp crictl pods -q --name '^site$')")"
		files='kelp kubectl exec site --' credentials='-H @/root/of-pod'`
	found := map[string][]string{}
	for what, probe := range exposureProbes {
		for _, through := range []bool{getsThrough(stranger, "", probe), getsThrough(s, "network="+nobody+" files="+nobody, probe), getsThrough(s, inPod, probe)} {
			found[what] = append(found[what], map[bool]string{true: "yes", false: "no"}[through])
		}
	}
	if diff := cmp.Diff(exposureTable(t), found); diff != "" {
		t.Errorf("the server differs from the table in the security model (-table +server):\n%s", diff)
	}
}
