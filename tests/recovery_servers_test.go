//go:build e2e

package tests

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/hosts"
)

// postgresUnderWrites runs the PostgreSQL of the host in a pod, as the user with an ID. pgbench moves
// money between its tables for as long as the pod runs.
const postgresUnderWrites = `
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: bank, namespace: default}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: bank, namespace: default}
spec:
  selector: {matchLabels: {app: bank}}
  template:
    metadata:
      labels: {app: bank}
      annotations: {backup.kelp.io/freeze: "true"}
    spec:
      terminationGracePeriodSeconds: 1
      nodeSelector: {database: here}
      securityContext: {runAsUser: %[1]s}
      containers:
      - name: postgres
        image: kelp.local/busybox:v1.35.0
        env: [{name: PATH, value: "%[2]s:/bin"}, {name: PGDATA, value: /data/pg}, {name: PGHOST, value: 127.0.0.1}]
        command: [sh, -ec]
        args:
        - |
          test -e /data/pg || initdb --no-locale --no-sync --auth=trust
          (until pg_isready -q; do sleep 1; done
           test -e /data/filled || { pgbench -iq && touch /data/filled; }
           exec pgbench -n -R 20 -T 86400) &
          exec postgres -c unix_socket_directories= -c shared_buffers=16MB
        volumeMounts:
        - {name: bank, mountPath: /data}
        - {name: usr, mountPath: /usr, readOnly: true}
        - {name: usr, mountPath: /lib, subPath: lib, readOnly: true}
        - {name: usr, mountPath: /lib64, subPath: lib64, readOnly: true}
        - {name: passwd, mountPath: /etc/passwd, readOnly: true}
      volumes:
      - {name: bank, persistentVolumeClaim: {claimName: bank}}
      - {name: usr, hostPath: {path: /usr}}
      - {name: passwd, hostPath: {path: /etc/passwd}}
`

// awaitTransactions waits until the database has more than a number of transactions that meet a condition,
// and returns how many it has. Each one changes four tables by the same amount.
func (s *server) awaitTransactions(t *testing.T, moreThan int, condition string) (count int) {
	t.Helper()
	query := `select (select count(*) from pgbench_history where ` + condition + `), count(distinct total) from (
		select sum(delta) from pgbench_history union all select sum(abalance) from pgbench_accounts union all
		select sum(tbalance) from pgbench_tellers union all select sum(bbalance) from pgbench_branches) sums(total)`
	var totals string
	hosts.Eventually(t, volumesBack, fmt.Sprintf("PostgreSQL has more than %d transactions", moreThan), func(ctx context.Context) error {
		out, err := s.Kubectl(ctx, "exec", "bank-0", "--", "psql", "-Atc", query)
		if err != nil {
			return err
		}
		var text string
		text, totals, _ = strings.Cut(strings.TrimSpace(out), "|")
		if count, err = strconv.Atoi(text); err != nil || count <= moreThan {
			return fmt.Errorf("got %q", out)
		}
		return nil
	})
	if totals != "1" {
		t.Errorf("the tables have %s different totals: transactions are incomplete", totals)
	}
	return count
}

// Three servers are destroyed. Each had something of its own: a manifest, a chart archive, and the volume
// of a database under writes. The agent survives, and keeps the newer data of its volume.
func TestRecoveryOfThreeServers(t *testing.T) {
	needHosts(t, 5)
	store := bootBucket(t)
	one := store.ownServer(t, "rec-one", store.config())
	one.start(t)
	store.createSecret(t, one)
	token := one.serverToken(t)
	joins := serverConfig(one, token) + "node: {labels: [database=here]}\n"
	two, three := store.ownServer(t, "rec-two", joins), store.ownServer(t, "rec-three", joins)
	agent := ownHost(t, specNamed("rec-agent"), "agent", agentConfig(one, one.agentToken(t))+siteLabel)
	for _, s := range []*server{two, three, agent} {
		s.start(t)
	}
	one.awaitVoters(t, 2*soon, 3, 0)
	one.kubectl(t, "cordon", two.Name)
	one.write(t, manifestsDir+"/bank.yaml", fmt.Sprintf(postgresUnderWrites, one.run(t, "id -u postgres"), one.run(t, "ls -d /usr/lib/postgresql/*/bin | tail -1")))
	two.write(t, manifestsDir+"/site.yaml", siteWithVolume)
	three.write(t, dataDir+"/charts/shop-1.0.0.tgz", "an archive")
	one.writeSite(t, "saved")
	before := one.awaitTransactions(t, 100, "true")
	name := store.saveWithVolumes(t, two, 2)
	for line := range strings.Lines(two.run(t, "kelp snapshot verify "+name+" 2>&1")) {
		if containsFold(line, "grpc") || containsFold(line, "warn") {
			t.Errorf("kelp snapshot verify printed %q", line)
		}
	}
	one.writeSite(t, "newer")
	lost := one.run(t, "date -u '+%F %T'")
	destroy(t, one, two, three)

	s, output := store.recover(t, "rec-new", token)
	_, forAgents, _ := strings.Cut(output, "run on each of them:\n")
	forAgents, _, _ = strings.Cut(forAgents, "For an agent that is lost")
	if !strings.Contains(output, "  "+agent.Name+"\n") || forAgents == "" {
		t.Fatal("the restore does not say what to do on the agent")
	}
	agent.run(t, strings.ReplaceAll(forAgents, "kelp-agent", "kelp")) // the name of the unit on test hosts
	s.awaitOutput(t, "kelp kubectl get nodes -o name", "node/rec-agent\nnode/rec-new")
	s.awaitOutput(t, "cat "+dataDir+"/charts/shop-1.0.0.tgz", "an archive")
	s.awaitOutput(t, "kelp kubectl -n kube-system get addons -o name | grep -o '[a-z]*\\.rec-.*'", "bank.rec-new\nsite.rec-new")
	s.awaitTransactions(t, before-1, "mtime < '"+lost+"'::timestamp + interval '1s'")
	s.awaitTransactions(t, 0, "mtime > '"+lost+"'::timestamp + interval '1s'")
	s.awaitSite(t, "newer")
	s.kubectl(t, "exec", s.awaitPod(t, "default", "app=site", podUp).Name, "--", "true") // through the agent's tunnel
}
