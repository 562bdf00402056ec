//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// plainDeployment has a claim and a Service, and sets no strategy. It takes the name, the replicas, the path of the
// claim, the port, and further fields of the container.
const plainDeployment = claimNamed + `
apiVersion: apps/v1
kind: Deployment
metadata: {name: %[1]s, labels: {replicas: "%[2]d"}}
spec:
  replicas: %[2]d
  selector: {matchLabels: {app: %[1]s}}
  template:
    metadata: {labels: {app: %[1]s, replicas: "%[2]d"}}
    spec:
      volumes: [{name: v, persistentVolumeClaim: {claimName: %[1]s}}]
      containers:
      - name: c
        volumeMounts: [{name: v, mountPath: %[3]s}]
        %[5]s
---
apiVersion: v1
kind: Service
metadata: {name: %[1]s}
spec: {selector: {app: %[1]s}, ports: [{port: %[4]d}]}
---`

// sqliteProgram keeps its next key in memory, as programs do that expect to be alone with their database. It
// confirms each row in a file, and finishes some more after SIGTERM.
const sqliteProgram = `command:
        - sh
        - -c
        - |
          sql() { sqlite3 -cmd '.timeout 60000' /data/db "$1"; }
          id=$(sql 'create table if not exists orders (id int primary key, pod); select count(*) from orders')
          left=-1
          trap left=10 TERM
          while [ $left != 0 ]; do
            id=$((id + 1)) left=$((left - 1))
            sql "insert or replace into orders values ($id, '$HOSTNAME')" && echo "$id|$HOSTNAME" >>/data/confirmed
            sleep 0.3
          done`

// orderClient takes a name, an image, and a command that runs the statement in its argument.
const orderClient = `
apiVersion: v1
kind: Pod
metadata: {name: %s-client}
spec:
  terminationGracePeriodSeconds: 1
  containers:
  - name: c
    image: %s
    command:
    - sh
    - -c
    - |
      sql() { %s "$1"; }
      until sql 'create table if not exists orders (id int primary key)'; do sleep 1; done
      for id in $(seq 100000); do sql "insert into orders values ($id)" && echo $id >>/tmp/confirmed; sleep 0.2; done
---`

// pageClient notes each time that neither of three requests in a row got the page.
const pageClient = `
apiVersion: v1
kind: Pod
metadata: {name: web-client}
spec:
  terminationGracePeriodSeconds: 1
  containers:
  - name: c
    image: ` + scenario.WebImage + `
    command:
    - sh
    - -c
    - |
      get() { timeout 20 wget -qO- http://web:8080 2>/dev/null; }
      until get; do sleep 1; done
      while sleep 0.2; do get || get || get || echo outage; done
`

// orderBook is a database with the commands that print its confirmed and its stored rows.
type orderBook struct{ name, confirmed, stored string }

func TestUpdatesAndDeletionsLoseNoConfirmedWrite(t *testing.T) {
	scenario.NeedHosts(t, 1)
	s := scenario.OwnServer(t, scenario.SpecNamed("writers"), "")
	s.MustStartKelp(t)
	books := deployOrderBooks(t, s)
	pods := awaitNewWriters(t, s, books, nil)
	for round := range 10 {
		s.MustKubectl(t, "set", "env", "deployment", "-l", "replicas=1", fmt.Sprint("ROUND=", round))
		pods = awaitNewWriters(t, s, books, pods)
		s.MustKubectl(t, "delete", "pods", "-l", "replicas=1", "--wait=false")
		pods = awaitNewWriters(t, s, books, pods)
	}
	for _, book := range books {
		confirmed := sets.New(strings.Fields(s.MustShell(t, book.confirmed))...)
		lost := confirmed.Difference(sets.New(strings.Fields(s.MustShell(t, book.stored))...))
		t.Logf("%s has confirmed %d rows", book.name, len(confirmed))
		if len(lost) > 0 {
			t.Errorf("%s has lost the rows %q", book.name, sets.List(lost))
		}
	}
	s.MustShell(t, "kelp kubectl delete deployments -l replicas=1; kelp kubectl delete pods postgres-client mariadb-client")

	t.Run("two replicas on one claim roll without an outage", func(t *testing.T) { rollSharedClaim(t, s) })
	t.Run("a pod keeps waiting through a restart of kelp", func(t *testing.T) {
		w := startWriter(t, s)
		old := w.current()
		s.MustWriteFile(t, "/root/eviction.json", `{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "`+old+`"}}`)
		release := w.replace(t, "create", "--raw", "/api/v1/namespaces/"+w.namespace+"/pods/"+old+"/eviction", "-f", "/root/eviction.json")
		s.MustStopKelp(t)
		s.MustStartKelp(t)
		w.kubectl(t, "delete", "events", "--all")
		s.AwaitEvent(t, w.namespace, w.current(), "waiting for pod "+old+" to stop")
		release()
	})
}

func deployOrderBooks(t *testing.T, s *scenario.Server) []orderBook {
	t.Helper()
	s.ImportStandIns(t, scenario.PostgresImage, scenario.MariaDBImage, scenario.SQLiteImage)
	const (
		psql    = "psql 'host=postgres user=postgres password=example connect_timeout=2' -qAtc"
		mariadb = "mariadb --host=mariadb --user=root --password=example --skip-ssl --connect-timeout=2 --skip-column-names shop -e"
		more    = "\n        "
	)
	s.Apply(t, fmt.Sprintf(plainDeployment, "postgres", 1, "/var/lib/postgresql/data", 5432,
		"image: "+scenario.PostgresImage.Name+more+"env: [{name: POSTGRES_PASSWORD, value: example}]")+
		fmt.Sprintf(plainDeployment, "mariadb", 1, "/var/lib/mysql", 3306,
			"image: "+scenario.MariaDBImage.Name+more+"env: [{name: MARIADB_ROOT_PASSWORD, value: example}, {name: MARIADB_DATABASE, value: shop}]")+
		fmt.Sprintf(plainDeployment, "sqlite", 1, "/data", 1, "image: "+scenario.SQLiteImage.Name+more+sqliteProgram)+
		fmt.Sprintf(orderClient, "postgres", scenario.PostgresImage.Name, psql)+
		fmt.Sprintf(orderClient, "mariadb", scenario.MariaDBImage.Name, mariadb))
	const exec, query = "kelp kubectl exec ", " 'select * from orders'"
	return []orderBook{
		{"PostgreSQL", exec + "postgres-client -- cat /tmp/confirmed", exec + "postgres-client -- " + psql + query},
		{"MariaDB", exec + "mariadb-client -- cat /tmp/confirmed", exec + "mariadb-client -- " + mariadb + query},
		{"SQLite", exec + "deployment/sqlite -- cat /data/confirmed", exec + "deployment/sqlite -- sqlite3 -cmd '.timeout 60000' /data/db" + query},
	}
}

// awaitNewWriters waits until the old pods are gone, and each database has confirmed a row after that.
func awaitNewWriters(t *testing.T, s *scenario.Server, books []orderBook, old sets.Set[string]) (pods sets.Set[string]) {
	t.Helper()
	hosts.Eventually(t, scenario.VolumesBack, "each database has one new pod", func(ctx context.Context) error {
		out, err := s.Kubectl(ctx, "get", "pods", "-l", "replicas=1", "--field-selector=status.phase=Running", "-o", "name")
		pods = sets.New(strings.Fields(out)...)
		if err != nil || len(pods) != len(books) || len(pods.Intersection(old)) > 0 {
			return fmt.Errorf("got %q, %v", out, err)
		}
		return nil
	})
	first := map[string]int{}
	pending := books
	hosts.Eventually(t, scenario.VolumesBack, "each database confirms a row", func(ctx context.Context) error {
		var silent []orderBook
		for _, book := range pending {
			out, err := s.Run(ctx, "sh", "-c", book.confirmed)
			if err == nil && first[book.name] == 0 {
				first[book.name] = len(out)
			}
			if err != nil || len(out) <= first[book.name] {
				silent = append(silent, book)
			}
		}
		pending = silent
		if len(pending) > 0 {
			return fmt.Errorf("%s has not", pending[0].name)
		}
		return nil
	})
	return pods
}

func rollSharedClaim(t *testing.T, s *scenario.Server) {
	const server = "image: " + scenario.WebImage + `
        command: [sh, -c, 'echo page >/data/$HOSTNAME; mv /data/$HOSTNAME /data/index.html; httpd -p 8080 -h /data; trap "sleep 5; exit" TERM; sleep 9999 & wait']
        readinessProbe: {httpGet: {port: 8080}, periodSeconds: 1, timeoutSeconds: 20}`
	s.Apply(t, fmt.Sprintf(plainDeployment, "web", 2, "/data", 8080, server)+pageClient)
	const results = "kelp kubectl logs web-client | sort -u"
	s.AwaitOutputWithin(t, scenario.Ready, results, "page")
	for round := range 2 {
		s.MustKubectl(t, "set", "env", "deployment/web", fmt.Sprint("ROUND=", round))
		s.MustShell(t, "kelp kubectl rollout status deployment/web --timeout=3m")
	}
	if got := s.MustShell(t, results); got != "page" {
		t.Errorf("the client has seen %q", got)
	}
}
