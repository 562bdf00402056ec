//go:build e2e

package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/pgtest"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// replicatedPostgres has the primary db-0. With an empty volume, db-1 copies the primary, and then streams its log.
const replicatedPostgres = `
{apiVersion: v1, kind: Service, metadata: {name: primary, namespace: shop},
  spec: {selector: {statefulset.kubernetes.io/pod-name: db-0}, ports: [{port: 5432}]}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db, namespace: shop}
spec:
  replicas: 2
  selector: {matchLabels: {app: db}}
  volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]
  template:
    metadata: {labels: {app: db}}
    spec:
      containers:
      - name: postgres
        image: ` + pgtest.Image + `
        env: [{name: PGUSER, value: postgres}, {name: POSTGRES_PASSWORD, value: unused}, {name: POSTGRES_INITDB_ARGS, value: --no-sync}]
        command: [sh, -euc]
        args:
        - |
          printf '%s\n' 'local all all trust' 'host replication all all trust' >/tmp/hba
          if [ "$HOSTNAME" != db-0 ] && [ ! -s "$PGDATA/PG_VERSION" ]; then
            until pg_basebackup --host=primary --pgdata="$PGDATA" --write-recovery-conf --checkpoint=fast; do sleep 1; done
          fi
          exec docker-entrypoint.sh -c hba_file=/tmp/hba
        readinessProbe: {exec: {command: [pg_isready]}, periodSeconds: 2, timeoutSeconds: 10}
        volumeMounts: [{name: data, mountPath: /var/lib/postgresql/data}]
`

// A restore replaces the data of replicas only after a confirmation, and the procedure of the manual
// takes the whole database back.
func TestReplicatedDatabaseGoesBack(t *testing.T) {
	scenario.NeedHosts(t, 1)
	s := scenario.OwnServer(t, scenario.SpecNamed("replicas"), "")
	s.MustStartKelp(t)
	s.ImportStandIns(t, scenario.PostgresImage)
	s.MakeNamespace(t, "shop")
	s.Apply(t, replicatedPostgres)
	awaitOnReplicas(t, s, "select 1", "1")
	onPrimary := func(statements string) {
		s.MustKubectl(t, "-n", "shop", "exec", "db-0", "--", "psql", "-c", statements)
	}
	const rows = "select string_agg(name, ',' order by name) from orders"
	onPrimary("create table orders as select 'first' as name union select 'second'")
	s.MustShell(t, "kelp volume backup")
	onPrimary("delete from orders where name = 'first'; insert into orders values ('mistake')")

	const refusal = "shop/data-db-0, shop/data-db-1 belong to replicas of StatefulSet shop/db"
	s.MustShell(t, "mkdir /root/files; touch /root/files/file")
	for _, command := range []string{
		"restore shop/data-db-0", "restore shop/data-db-1 --yes", "restore shop/data-db-0 shop/data-db-1", "restore --all --namespace shop",
		"import shop/data-db-0 /root/files --replace",
	} {
		s.CheckError(t, refusal, strings.Fields("volume "+command)...)
	}
	declined := s.MustShell(t, `echo n | script -qec 'kelp volume restore shop/data-db-0' /dev/null || true`)
	t.Log(declined)
	expectIn(t, declined, refusal, "different moments", "fail over", "docs/recover.md#restore-a-replicated-database", "nothing was changed")
	awaitOnReplicas(t, s, rows, "mistake,second")

	t.Log(s.RunBlock(t, "recover.md", "replicas", nil))
	awaitOnReplicas(t, s, rows, "first,second")
	onPrimary("insert into orders values ('third')")
	awaitOnReplicas(t, s, rows, "first,second,third")
	s.AwaitOutput(t, "kelp kubectl -n shop exec db-0 -- psql -Atc 'select state from pg_stat_replication'", "streaming")
	s.AwaitNoFinding(t, "warning", "data-db-1")

	s.CheckError(t, refusal, "volume", "undelete", "shop/data-db-0")
	expectIn(t, s.MustShell(t, `echo y | script -qec 'kelp volume undelete shop/data-db-0' /dev/null`), refusal, "Restored shop/data-db-0")
	checkReplicasOfOperator(t, s)
}

// awaitOnReplicas waits until a query has a result in both pods.
func awaitOnReplicas(t *testing.T, s *scenario.Server, query, want string) {
	t.Helper()
	for _, pod := range []string{"db-0", "db-1"} {
		s.AwaitOutputWithin(t, scenario.VolumesBack, fmt.Sprintf("kelp kubectl -n shop exec %s -- psql -Atc %q", pod, query), want)
	}
}

const databaseDefinition = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: databases.example.test}
spec:
  group: example.test
  scope: Namespaced
  names: {plural: databases, kind: Database}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
`

const claimOfDatabase = `
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: %s, ownerReferences: [{apiVersion: example.test/v1, kind: Database, name: %s, uid: %s, controller: true}]}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
`

// checkReplicasOfOperator shows that kelp reads the owners of claims, and so tells two databases of one operator apart.
func checkReplicasOfOperator(t *testing.T, s *scenario.Server) {
	t.Helper()
	s.Apply(t, databaseDefinition)
	s.MustKubectl(t, "wait", "--for=condition=Established", "crd/databases.example.test")
	for database, claims := range map[string][]string{"single": {"single-1", "single-1-wal"}, "pair": {"pair-1", "pair-2"}} {
		s.Apply(t, fmt.Sprintf("{apiVersion: example.test/v1, kind: Database, metadata: {name: %s}}", database))
		uid := s.MustKubectl(t, "get", "database", database, "-o", "jsonpath={.metadata.uid}")
		for _, claim := range claims {
			s.Apply(t, fmt.Sprintf(claimOfDatabase, claim, database, uid))
			s.MustShell(t, "kelp volume import --replace "+claim+" /root/files") // a claim without a volume needs no confirmation
		}
	}
	s.MustShell(t, "kelp volume import --replace single-1 /root/files")
	s.CheckError(t, "replicas of Database.example.test default/pair", "volume", "import", "--replace", "pair-1", "/root/files")
	s.MustShell(t, "kelp volume import --replace --replace-replicas pair-1 /root/files")
}
