package pgtest

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// Image is the name under which the stand-in for PostgreSQL must be imported.
const Image = "docker.io/library/postgres:17"

// Postgres is a StatefulSet with a Service in the namespace default.
type Postgres struct {
	Name string
	// Claim must exist. Without one, the data is on the disk of the kubelet.
	Claim string
	// Prefers is a node, or "".
	Prefers string
}

const manifest = `
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: %[1]s}
spec:
  selector: {matchLabels: {app: %[1]s}}
  template:
    metadata: {labels: {app: %[1]s}}
    spec:
      affinity: {nodeAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [
        {weight: 100, preference: {matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [%[3]q]}]}}]}}
      containers:
      - name: postgres
        image: %[4]s
        args: [-c, "cluster_name=$(NODE)"]
        env:
        - {name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
        - {name: PGUSER, value: postgres}
        - {name: POSTGRES_PASSWORD, value: unused}
        - {name: POSTGRES_INITDB_ARGS, value: --data-checksums}
        readinessProbe: {tcpSocket: {port: 5432}, periodSeconds: 2}
        volumeMounts: [{name: data, mountPath: /var/lib/postgresql/data}]
      volumes: [{name: data, %[2]s}]
---
{apiVersion: v1, kind: Service, metadata: {name: %[1]s}, spec: {selector: {app: %[1]s}, ports: [{port: 5432}]}}
`

// Manifest returns the objects without the claim.
func (p Postgres) Manifest() string {
	volume := "emptyDir: {}"
	if p.Claim != "" {
		volume = "persistentVolumeClaim: {claimName: " + p.Claim + "}"
	}
	return fmt.Sprintf(manifest, p.Name, volume, p.Prefers, Image)
}

// Claim returns a claim with annotations, which are YAML on one line. Another object must follow.
func Claim(name, annotations string) string {
	return fmt.Sprintf(`
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: %s, annotations: {%s}}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---`, name, annotations)
}

// Exec runs a command in the pod, through a server.
func (p Postgres) Exec(ctx context.Context, server *hosts.Host, command ...string) (string, error) {
	return server.Kubectl(ctx, append([]string{"exec", p.Name + "-0", "--"}, command...)...)
}

// CreateTable is the statement that creates the table of a Writer.
const CreateTable = "create table if not exists rows(id bigint primary key, filler text)"

// ListIDs is a script for the pod of a database. It checks the files, and prints the IDs of the rows.
const ListIDs = "pg_amcheck --install-missing --heapallindexed; psql -Atc 'select id from rows'"

// Prepare creates the table of a Writer, and returns the address of the Service.
func (p Postgres) Prepare(ctx context.Context, server *hosts.Host) (string, error) {
	if _, err := p.Exec(ctx, server, "psql", "-c", CreateTable); err != nil {
		return "", err
	}
	return server.Kubectl(ctx, "get", "service", p.Name, "-o", "jsonpath={.spec.clusterIP}")
}

// IDs checks the files of the database, and returns the IDs of its rows.
func (p Postgres) IDs(ctx context.Context, server *hosts.Host) (sets.Set[string], error) {
	out, err := p.Exec(ctx, server, "sh", "-ec", ListIDs)
	return sets.New(strings.Fields(out)...), err
}

// Volume is an element of the output of kelp volume list -o json.
type Volume struct {
	Claim     string
	Node      string
	Operation string
	Standby   struct {
		Node    string
		Armed   bool
		Current time.Time
		Problem string
	}
}

// CheckCopied returns the volume of a claim, and an error unless its standby has all writes before a time.
func CheckCopied(ctx context.Context, server *hosts.Host, claim string, before time.Time) (Volume, error) {
	out, err := server.Run(ctx, hosts.KelpPath, "volume", "list", "-o", "json")
	if err != nil {
		return Volume{}, err
	}
	var all []Volume
	if err := json.Unmarshal([]byte(out), &all); err != nil {
		return Volume{}, err
	}
	for _, v := range all {
		if v.Claim == claim && v.Operation == "" && v.Standby.Current.After(before) {
			return v, nil
		}
	}
	return Volume{}, fmt.Errorf("the volumes are %+v", all)
}

// CheckArmed is CheckCopied for a claim that must also fail over by itself.
func (p Postgres) CheckArmed(ctx context.Context, server *hosts.Host, before time.Time) (Volume, error) {
	v, err := CheckCopied(ctx, server, "default/"+p.Claim, before)
	if err == nil && !v.Standby.Armed {
		err = fmt.Errorf("the volume is %+v", v)
	}
	return v, err
}
