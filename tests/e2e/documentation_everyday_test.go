//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/node/images/imageref"
	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// everydayTest follows the everyday tasks of applications.md on one server.
type everydayTest struct{ *scenario.Server }

// The examples for probes, updates, passwords, ports and databases have the effects that the page promises.
func TestEverydayTasks(t *testing.T) {
	scenario.NeedHosts(t, 1)
	s := everydayTest{scenario.OwnServer(t, scenario.SpecNamed("everyday"), scenario.WithGateway)}
	s.MustStartKelp(t)
	s.AwaitGateway(t)
	s.RunBlock(t, "start.md", "quick-app", nil)
	s.RunBlock(t, "applications.md", "probes", nil)

	t.Run("probes take a broken pod out of service and restart it", s.breakWebPod)
	t.Run("a bad update gets no visitors and is undone", s.updateWebImage)
	t.Run("the site requires its password", s.requireWebPassword)
	t.Run("TCP and UDP show the address of the client", s.openLogPorts)
	t.Run("the database keeps its data in an update", s.restartDatabase)
}

// awaitWebStatus waits until the site responds to curl, with these options, with an HTTP status.
func (s everydayTest) awaitWebStatus(t *testing.T, options, want string) {
	t.Helper()
	const curl = "curl -sk -m 10 -o /dev/null -w '%%{http_code}' %s --resolve www.example.com:443:%s https://www.example.com/hostname"
	s.AwaitOutputWithin(t, scenario.PodUp, fmt.Sprintf(curl, options, s.Address), want)
}

// awaitOnlyWebPod waits until the pods of earlier revisions are gone, and returns the name of the remaining pod.
func (s everydayTest) awaitOnlyWebPod(t *testing.T) string {
	t.Helper()
	s.AwaitOutputWithin(t, scenario.Ready, "kelp kubectl get pods -l app=web -o name | wc -l", "1")
	return s.AwaitPod(t, "default", "app=web", scenario.PodUp).Name
}

func (s everydayTest) breakWebPod(t *testing.T) {
	pod := s.awaitOnlyWebPod(t)
	s.awaitWebStatus(t, "", "200")
	s.MustKubectl(t, "exec", pod, "--", "rm", "/www/hostname")

	// The pod itself responds with 404. The gateway responds with 503 once the pod is not ready.
	state := "kelp kubectl get pod " + pod + " -o jsonpath='{.status.containerStatuses[0].ready} {.status.containerStatuses[0].restartCount}'"
	s.AwaitOutputWithin(t, scenario.PodUp, state, "false 0")
	s.awaitWebStatus(t, "", "503")
	s.AwaitOutputWithin(t, 2*scenario.Ready, state, "true 1")
	s.awaitWebStatus(t, "", "200")
}

func (s everydayTest) updateWebImage(t *testing.T) {
	s.RunBlock(t, "applications.md", "set-image", scenario.Placeholders{"shop:1.5", scenario.WebImage})
	good := s.awaitOnlyWebPod(t)

	// The pause image has no shell, so the container cannot start.
	badUpdate := scenario.Placeholders{"shop:1.5", imageref.Pause, "--timeout=5m", "--timeout=20s 2>&1 || true"}
	expectIn(t, s.RunBlock(t, "applications.md", "set-image", badUpdate), "timed out")
	page := s.RunBlock(t, "start.md", "quick-ask", scenario.Placeholders{"10.0.0.1", s.Address})
	if page != good {
		t.Errorf("during the bad update, the page comes from %q, want the old pod %s", page, good)
	}

	s.RunBlock(t, "applications.md", "undo", nil)
	if pod := s.awaitOnlyWebPod(t); pod != good {
		t.Errorf("after the undo, the pod is %s, want the old pod %s", pod, good)
	}
	s.AwaitOutput(t, "kelp kubectl get deployment web -o jsonpath='{.spec.template.spec.containers[*].image}'", scenario.WebImage)
}

func (s everydayTest) requireWebPassword(t *testing.T) {
	s.awaitWebStatus(t, "", "200")
	s.RunBlock(t, "applications.md", "password", scenario.Placeholders{"-apr1", "-apr1 secret"})
	s.awaitWebStatus(t, "", "401")
	s.awaitWebStatus(t, "--user alice:wrong", "401")
	s.awaitWebStatus(t, "--user alice:secret", "200")
}

// logServerPod takes the place of the log server that the Service of the page selects.
const logServerPod = `
apiVersion: v1
kind: Pod
metadata: {name: logs, namespace: default, labels: {app: logs}}
spec:
  terminationGracePeriodSeconds: 1
  containers: [{name: logs, image: ` + scenario.WebImage + `, imagePullPolicy: Never, args: [peer, "5514"]}]
`

func (s everydayTest) openLogPorts(t *testing.T) {
	s.Apply(t, logServerPod)
	s.RunBlock(t, "applications.md", "ports", nil)
	s.AwaitPodNamed(t, "default", "logs", scenario.PodUp)
	s.awaitClientAddress(t, "tcp", true)
	s.awaitClientAddress(t, "udp", true)

	// The address is lost with the default policy, so the example needs its setting.
	s.MustKubectl(t, "patch", "service", "logs", "-p", `{"spec": {"externalTrafficPolicy": "Cluster"}}`)
	s.awaitClientAddress(t, "tcp", false)
	s.awaitClientAddress(t, "udp", false)
}

// awaitClientAddress waits until the pod responds to another machine, and does or does not see its address.
func (s everydayTest) awaitClientAddress(t *testing.T, network string, wantPreserved bool) {
	t.Helper()
	what := fmt.Sprintf("the pod responds by %s (with the address of the client: %t)", network, wantPreserved)
	hosts.Eventually(t, scenario.PodUp, what, func(ctx context.Context) error {
		seen, err := askForOwnAddress(ctx, network, net.JoinHostPort(s.Address, "514"))
		if err != nil {
			return err
		}
		if preserved := seen == hosts.Gateway; preserved != wantPreserved {
			return fmt.Errorf("the pod sees the client %s as %s", hosts.Gateway, seen)
		}
		return nil
	})
}

// askForOwnAddress returns the address that "web peer" sees for a client on the network of the hosts.
func askForOwnAddress(ctx context.Context, network, address string) (string, error) {
	const timeout = 3 * time.Second
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	conn, err := scenario.Env.Lab.Dial(ctx, network, address)
	if err != nil {
		return "", err
	}
	defer func() { _ = conn.Close() }()
	if err := conn.SetDeadline(time.Now().Add(timeout)); err != nil {
		return "", err
	}
	if network == "udp" {
		if _, err := conn.Write([]byte("hello")); err != nil {
			return "", err
		}
	}
	response := make([]byte, 100)
	n, err := conn.Read(response)
	if err != nil {
		return "", err
	}
	host, _, err := net.SplitHostPort(string(response[:n]))
	return host, err
}

// throughDatabaseService is the start of a command that runs a statement, with the password of the Secret.
const throughDatabaseService = `kelp kubectl exec deployment/db -- ` +
	`sh -c 'PGPASSWORD=$POSTGRES_PASSWORD psql -h db -U postgres -Atc "$0"' `

func (s everydayTest) restartDatabase(t *testing.T) {
	s.ImportStandIns(t, scenario.PostgresImage)
	s.RunBlock(t, "applications.md", "database", nil)
	s.AwaitOutputWithin(t, scenario.PodUp, throughDatabaseService+"'select 1'", "1")
	s.MustShell(t, throughDatabaseService+"'create table kept as select 42'")
	s.MustShell(t, "kelp kubectl rollout restart deployment/db; kelp kubectl rollout status deployment/db --timeout=3m")
	s.AwaitOutputWithin(t, scenario.Ready, throughDatabaseService+"'table kept'", "42")
}
