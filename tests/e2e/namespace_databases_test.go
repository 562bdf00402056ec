//go:build e2e

package e2e

import (
	"context"
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/addons/helm/charttest"
	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// shopPostgres is the PostgreSQL of databasesChart.
var shopPostgres = scenario.Postgres{Namespace: "shop", Name: "postgres"}

// databasesChart runs SQLite and PostgreSQL. Both write without a pause, in transactions that keep a sum.
// Nothing has an annotation for backups.
var databasesChart = map[string]string{
	"templates/settings.yaml": `{apiVersion: v1, kind: ConfigMap, metadata: {name: settings}, data: {version: "{{ .Chart.Version }}"}}`,
	"templates/password.yaml": `{apiVersion: v1, kind: Secret, metadata: {name: password},
  data: {word: "{{ dig "data" "word" (randAlpha 12 | b64enc) (lookup "v1" "Secret" .Release.Namespace "password") }}"}}`,
	"templates/postgres.yaml": shopPostgres.Manifest(),
	"templates/sqlite.yaml": `
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: sqlite, labels: {version: "{{ .Chart.Version }}"}}
spec:
  selector: {matchLabels: {app: sqlite}}
  volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]
  template:
    metadata: {labels: {app: sqlite}}
    spec:
      terminationGracePeriodSeconds: 1
      securityContext: {runAsUser: 65534}
      containers:
      - name: database
        image: ` + scenario.SQLiteImage.Name + `
        command: [sh, -euc]
        args:
        - |
          test -e /data/db || ` + sqliteShell + ` "create table t(k, balance, filler); create index i on t(k);
            insert into t select random(), 0, randomblob(1000) from generate_series(1, 20000)"
          touch /dev/shm/ready
          change='update t set k = random(), balance = balance'; row='where rowid = (select 1 + abs(random()) % 20000)'
          while sleep 0.05; do echo "begin immediate; $change + 1 $row; $change - 1 $row; commit;"; done | ` + sqliteShell + `
        readinessProbe: {exec: {command: [test, -e, /dev/shm/ready]}, periodSeconds: 2, timeoutSeconds: 10}
        volumeMounts: [{name: data, mountPath: /data}]
`,
}

const sqliteShell = "sqlite3 -cmd '.timeout 60000' /data/db"

// Two databases under writes come back intact: after the deletion of their namespace, and after the loss
// of all machines.
func TestDatabasesSurviveDeletionAndLoss(t *testing.T) {
	scenario.NeedHosts(t, 2)
	store := scenario.BootBucket(t)
	s := store.OwnServer(t, "db-lost", store.Config()+scenario.SiteLabel)
	s.MustWriteFile(t, scenario.ManifestsDir+"/site.yaml", scenario.SiteWithVolume)
	s.MustStartKelp(t)
	store.CreateSecret(t, s)
	s.ImportStandIns(t, scenario.PostgresImage, scenario.SQLiteImage)
	s.MakeNamespace(t, "shop")
	deployDatabases(t, s, 1)
	const password = "kelp kubectl -n shop get secret password -o jsonpath={.data.word}"
	word := s.MustShell(t, password)
	markDatabases(t, s, "saved")
	s.WriteSite(t, "saved")
	name := store.SaveWithVolumes(t, s, 3)

	markDatabases(t, s, "unsaved")
	s.WriteSite(t, "newer")
	s.Apply(t, scenario.ConfigMap("later", "newer"))
	s.MustShell(t, "kelp kubectl delete namespace shop --wait=false; kelp snapshot delete "+name) // the bucket still has it
	expectIn(t, s.MustShell(t, "kelp snapshot restore "+name+" --namespace shop --prefer backup"), "the trash has newer data")
	checkDatabases(t, s, "saved")
	s.AwaitSite(t, "newer")
	s.AwaitValue(t, scenario.Soon, "later", "newer")
	deployDatabases(t, s, 2)
	s.AwaitOutput(t, password, word)

	markDatabases(t, s, "upgraded")
	s.SaveSnapshot(t, "local")
	s.AwaitOutput(t, "kelp kubectl get snapshots -o name | grep -c /local-", "1")
	store.SaveWithVolumes(t, s, 3)
	token := s.ServerToken(t)
	scenario.Destroy(t, s)
	s, _ = store.Recover(t, "db-found", token)
	s.AwaitSite(t, "newer")
	s.AwaitOutput(t, "kelp kubectl get snapshots -o name -l "+apis.SnapshotNodeLabel+"=db-lost", "")
	checkDatabases(t, s, "saved upgraded")
	deployDatabases(t, s, 3)
	s.AwaitOutput(t, password, word)
}

// deployDatabases makes a revision of the release. Like the helm command, it fails if another field
// manager owns a field that changes.
func deployDatabases(t *testing.T, s *scenario.Server, revision int) {
	t.Helper()
	version := fmt.Sprintf("%d.0.0", revision)
	archive, err := charttest.Archive("shop", version, databasesChart)
	if err != nil {
		t.Fatal(err)
	}
	s.Apply(t, `apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata: {name: shop, namespace: kube-system}
spec: {targetNamespace: shop, forceConflicts: false, failurePolicy: abort, chartContent: `+base64.StdEncoding.EncodeToString(archive)+`}`)
	s.AwaitChart(t, "shop", version)
	s.AwaitOutput(t, "kelp kubectl -n shop get secrets -l owner=helm,status=deployed -o name", fmt.Sprint("secret/sh.helm.release.v1.shop.v", revision))
	s.AwaitOutput(t, "kelp kubectl -n shop get configmap settings -o jsonpath={.data.version}", version)
}

// inSQLite runs statements when the database writes, and returns their output on one line.
func inSQLite(t *testing.T, s *scenario.Server, statements string) string {
	t.Helper()
	exec := []string{"-n", "shop", "exec", "sqlite-0", "--", "sh", "-euc"}
	s.AwaitPod(t, "shop", "app=sqlite", scenario.VolumesBack)
	hosts.Eventually(t, scenario.VolumesBack, "SQLite runs", func(ctx context.Context) error { // a restored pod has its old status
		_, err := s.Kubectl(ctx, append(exec, "test -e /dev/shm/ready")...)
		return err
	})
	out := s.MustKubectl(t, append(exec, sqliteShell+` "$0"`, statements)...)
	return strings.Join(strings.Fields(out), " ")
}

func markDatabases(t *testing.T, s *scenario.Server, text string) {
	t.Helper()
	insert := "create table if not exists marks(text text); insert into marks values ('" + text + "')"
	inSQLite(t, s, insert)
	shopPostgres.Query(t, s, insert)
}

// checkDatabases checks the files, that there were writes, that no transaction is there in part, and
// the marks.
func checkDatabases(t *testing.T, s *scenario.Server, marks string) {
	t.Helper()
	if got := inSQLite(t, s, "pragma integrity_check; select sum(balance) = 0 and max(balance) > 0 from t; select * from marks"); got != "ok 1 "+marks {
		t.Errorf("SQLite printed %.300q, want it intact with the marks %q", got, marks)
	}
	shopPostgres.AwaitTransactions(t, s, 0, "true")
	shopPostgres.CheckFiles(t, s)
	if got := shopPostgres.Query(t, s, "select string_agg(text, ' ') from marks"); got != marks {
		t.Errorf("PostgreSQL has the marks %q, want %q", got, marks)
	}
}
