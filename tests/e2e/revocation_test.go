//go:build e2e

package e2e

import (
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// certificateOf writes the client certificate and the key of a kubeconfig to a file for curl.
const certificateOf = `certificate() { sed -n 's/^ *client-[a-z]*-data: //p' "$1" | while read -r text; do echo "$text" | base64 -d; done >"$1.pem"; }; `

func TestAccessIsTakenBack(t *testing.T) {
	scenario.NeedHosts(t, 2)
	one := scenario.OwnServer(t, scenario.SpecNamed("one"), "")
	one.MustStartKelp(t)
	two := scenario.OwnServer(t, scenario.SpecNamed("two"), scenario.ServerConfig(one, one.ServerToken(t)))
	two.MustStartKelp(t)
	one.AwaitNode(t, "two", scenario.Ready)
	issue := func(file, args string) {
		one.MustShell(t, "kelp kubeconfig "+args+" >/root/"+file+" 2>/root/errors; test ! -s /root/errors; "+certificateOf+"certificate /root/"+file)
	}
	expect := func(file, status string) {
		t.Helper()
		for _, s := range []*scenario.Server{one, two} {
			one.AwaitOutput(t, "curl -sk -o /dev/null -w '%{http_code}' --cert /root/"+file+".pem https://"+s.Address+":6443/api", status)
		}
	}
	issue("alice", "--user alice --group developers --namespace shop --server "+one.Address)
	issue("bob", "--user bob")
	issue("laptop", "")
	one.MustShell(t, `kelp kubectl create namespace shop; kelp kubectl -n shop create configmap of-shop
		kelp kubectl create clusterrolebinding viewers --clusterrole=view --group=developers
		kelp kubectl create clusterrolebinding readers --clusterrole=kelp:read-only --group=developers`)
	one.AwaitOutput(t, "kelp kubectl --kubeconfig=/root/alice get configmap of-shop -o name", "configmap/of-shop")
	one.AwaitOutput(t, "kelp certificate list --kubeconfig=/root/alice -o name | grep -x server-ca", "server-ca")
	two.AwaitOutput(t, "kelp kubeconfig list | awk '{print $1, $2, $5}' | tail -n +2 | xargs", "alice developers valid bob - valid system:admin system:masters valid")

	t.Log("rights in a namespace give no privileged pod")
	one.MustKubectl(t, "-n", "shop", "create", "rolebinding", "editors", "--clusterrole=edit", "--group=developers")
	const privileged = "kelp kubectl --kubeconfig=/root/alice run root --image=none --privileged --dry-run=server -o name"
	one.AwaitOutput(t, privileged+" 2>&1 | grep -o 'can allow it: .*' | cut -d: -f2 | tee /root/advice | grep -o 'kubectl label'", "kubectl label")
	one.MustShell(t, "kelp $(cat /root/advice); "+privileged)

	t.Log("a kubelet takes tokens, but no certificates of users")
	kubelet := "curl -sk -o /dev/null -w '%{http_code}' https://" + two.Address + ":10250/pods "
	one.AwaitOutput(t, kubelet+"--cert /root/laptop.pem", "401")
	one.MustShell(t, "kelp kubectl create clusterrolebinding scraper --clusterrole=system:kubelet-api-admin --serviceaccount=default:default")
	one.AwaitOutput(t, "kelp kubectl create token default | sed 's/^/Authorization: Bearer /' >/root/header; "+kubelet+"--cert /root/laptop.pem -H @/root/header", "200")

	t.Log("a revocation on another server ends an open watch")
	one.MustShell(t, "systemd-run --unit=watch --property=StandardOutput=file:/root/watch curl -skN --cert /root/alice.pem 'https://"+one.Address+":6443/api/v1/configmaps?watch=1'")
	one.AwaitOutput(t, "grep -o -m1 of-shop /root/watch", "of-shop")
	two.MustShell(t, "kelp kubeconfig revoke alice")
	one.AwaitOutput(t, "systemctl is-active --quiet watch || echo ended", "ended")
	expect("alice", "401")
	expect("bob", "200")
	issue("alice-again", "--user alice")
	expect("alice-again", "200")
	expect("alice", "401")

	t.Log("root on a server is not locked out")
	one.MustShell(t, "cp /etc/kelp/kubeconfig.yaml /root/copy; "+certificateOf+"certificate /root/copy")
	if out := one.MustShell(t, "kelp kubeconfig revoke system:admin; kelp kubectl get node one -o name"); !strings.HasSuffix(out, "node/one") {
		t.Errorf("got %q", out)
	}
	two.AwaitOutput(t, "kelp kubectl get node two -o name", "node/two")
	expect("laptop", "401")
	expect("copy", "401")
	one.MustShell(t, "kelp certificate rotate admin")
	one.AwaitOutput(t, "kelp kubectl get node one -o name", "node/one")
	one.MustStopKelp(t)
	one.MustShell(t, "kelp kubeconfig >/root/unlisted; "+certificateOf+"certificate /root/unlisted")
	one.MustStartKelp(t)
	expect("unlisted", "200")
	one.AwaitOutput(t, "kelp kubectl get node one -o name", "node/one")
	expect("copy", "401")
	one.CheckError(t, "component of kelp", "kubeconfig", "revoke", "system:kelp")
}
