//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/pgtest"
	"github.com/kelp-project/kelp/tests/internal/scenario"
	"github.com/kelp-project/kelp/tests/internal/website"
)

// smallMachine is the size of each server.
var smallMachine = hosts.Limits{Disk: 3 << 30, Inodes: 32768, Memory: 2 << 30, Processes: 3000}

// carelessDatabase has no strategy, no limit, no probe and no annotation. It takes the node that it prefers.
const carelessDatabase = `
{apiVersion: v1, kind: Secret, metadata: {name: db}, stringData: {POSTGRES_PASSWORD: unused}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: db}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      affinity: {nodeAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [
        {weight: 100, preference: {matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [%s]}]}}]}}
      containers:
      - name: postgres
        image: ` + pgtest.Image + `
        envFrom: [{secretRef: {name: db}}]
        env: [{name: PGUSER, value: postgres}, {name: PGDATABASE, value: shop}, {name: POSTGRES_INITDB_ARGS, value: --data-checksums --no-sync}]
        volumeMounts: [{name: data, mountPath: /var/lib/postgresql/data}]
      volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
---
{apiVersion: v1, kind: Service, metadata: {name: db}, spec: {type: LoadBalancer, selector: {app: db}, ports: [{port: 5432}]}}
`

// asPackaged undoes what the scenarios change on their hosts.
const asPackaged = `rm -f /etc/kelp/kelp.env /etc/kelp/config.yaml.d/test.yaml
sed -i s/^Restart=no/Restart=always/ /etc/systemd/system/kelp.service; systemctl daemon-reload; systemctl enable -q kelp`

// startServers starts a cluster. The only settings are those with which a server joins.
func (c *careless) startServers(t *testing.T, count int) {
	c.log(t, "start the servers")
	config := ""
	for i := range count {
		s := scenario.OwnServer(t, hosts.Spec{Name: fmt.Sprint("careless-", i+1), Limits: &smallMachine}, config)
		s.MustShell(t, asPackaged)
		s.MustStartKelp(t)
		c.servers = append(c.servers, s)
		config = scenario.ServerConfig(c.admin(), c.admin().ServerToken(t))
	}
	if count > 1 {
		c.admin().AwaitVoters(t, scenario.Ready, count, 0)
	}
	for _, s := range c.servers {
		c.admin().AwaitNoTaints(t, s.Name)
	}
}

// openShop deploys the site and the database, starts their clients, and saves a snapshot after the first rows.
func (c *careless) openShop(t *testing.T, home *scenario.Server) {
	c.log(t, "deploy the shop")
	c.site = website.Site{Name: "site", Replicas: len(c.servers), NoPreStop: true}
	c.manifests.site = website.Manifests(scenario.WebImage, c.site)
	c.manifests.database = fmt.Sprintf(carelessDatabase, home.Name)
	c.admin().ImportStandIns(t, scenario.PostgresImage)
	c.admin().MustKubectlInput(t, "{apiVersion: v1, kind: Namespace, metadata: {name: shop}}", "create", "-f", "-")
	c.admin().MustKubectlInput(t, "{apiVersion: v1, kind: Namespace, metadata: {name: other}}", "create", "-f", "-")
	c.applyShop(t)
	c.awaitPods(t, nil)
	// Only this creates the database shop, so a server on an empty volume lacks it.
	c.inDatabase(t, "psql -c '' || psql -d postgres -c 'create database shop'; psql -c '"+pgtest.CreateTable+"'")

	c.visitors, c.hangUp = map[*scenario.Server]*website.Visitor{}, map[*scenario.Server]context.CancelFunc{}
	t.Cleanup(c.writer.Wait)
	for _, s := range c.servers {
		c.startClients(t, s)
	}
	c.awaitShop(t)
	c.saved = time.Now()
	c.command(t, "kelp snapshot save")
}

// startClients starts a visitor and a client of the database, which both use the address of a server.
func (c *careless) startClients(t *testing.T, s *scenario.Server) {
	c.visitors[s] = scenario.Visit(t, s.GatewayTo(c.site))
	ctx, cancel := context.WithCancel(t.Context())
	c.hangUp[s] = cancel
	client := pgtest.Client{
		From: s.Host, Address: s.Address, Database: "shop", Reconnect: true,
		Connections: 1, Interval: time.Duration(len(c.servers)) * 400 * time.Millisecond, Timeout: website.Timeout,
	}
	if err := c.writer.Add(ctx, client); err != nil {
		t.Fatal(err)
	}
}

func (c *careless) applyShop(t *testing.T) {
	t.Helper()
	c.admin().MustKubectlInput(t, c.manifests.database+c.manifests.site, "-n", "shop", "apply", "-f", "-")
}

// inDatabase repeats a script in the pod of the database until it succeeds, and returns its output.
func (c *careless) inDatabase(t *testing.T, script string) (out string) {
	t.Helper()
	hosts.Eventually(t, scenario.Ready, "the database runs "+script, func(ctx context.Context) (err error) {
		out, err = c.admin().Kubectl(ctx, "-n", "shop", "exec", "deployment/db", "--", "sh", "-ec", script)
		return err
	})
	return out
}
