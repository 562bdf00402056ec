//go:build e2e

package e2e

import (
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// Three servers are destroyed. Each had something of its own: a manifest, a chart archive, and the volume
// of a database under writes. The agent survives, and keeps the newer data of its volume.
func TestRecoveryOfThreeServers(t *testing.T) {
	scenario.NeedThreeServers(t)
	store := scenario.BootBucket(t)
	one := store.OwnServer(t, "rec-one", store.Config())
	one.MustStartKelp(t)
	store.CreateSecret(t, one)
	token := one.ServerToken(t)
	joins := scenario.ServerConfig(one, token) + "node: {labels: [database=here]}\n"
	two, three := store.OwnServer(t, "rec-two", joins), store.OwnServer(t, "rec-three", joins)
	agent := scenario.OwnHost(t, scenario.SpecNamed("rec-agent"), "agent", scenario.AgentConfig(one, one.AgentToken(t))+scenario.SiteLabel)
	for _, s := range []*scenario.Server{two, three, agent} {
		s.MustStartKelp(t)
	}
	one.AwaitVoters(t, 2*scenario.Soon, 3, 0)
	one.MustKubectl(t, "cordon", two.Name)
	one.ImportStandIns(t, scenario.PostgresImage)
	bank := scenario.Postgres{Namespace: "default", Name: "bank", Annotations: `backup.kelp.io/freeze: "true"`, NodeSelector: "database: here"}
	one.MustWriteFile(t, scenario.ManifestsDir+"/bank.yaml", bank.Manifest())
	two.MustWriteFile(t, scenario.ManifestsDir+"/site.yaml", scenario.SiteWithVolume)
	three.MustWriteFile(t, scenario.DataDir+"/charts/shop-1.0.0.tgz", "an archive")
	one.WriteSite(t, "saved")
	before := bank.AwaitTransactions(t, one, 100, "true")
	name := store.SaveWithVolumes(t, two, 2)
	for line := range strings.Lines(two.MustShell(t, "kelp snapshot verify "+name+" 2>&1")) {
		if scenario.ContainsFold(line, "grpc") || scenario.ContainsFold(line, "warn") {
			t.Errorf("kelp snapshot verify printed %q", line)
		}
	}
	one.WriteSite(t, "newer")
	lost := one.MustShell(t, "date -u '+%F %T'")
	scenario.Destroy(t, one, two, three)

	s, output := store.Recover(t, "rec-new", token)
	_, forAgents, _ := strings.Cut(output, "run on each of them:\n")
	forAgents, _, _ = strings.Cut(forAgents, "For an agent that is lost")
	if !strings.Contains(output, "this server: "+agent.Name+".") || forAgents == "" {
		t.Fatal("the restore does not say what to do on the agent")
	}
	agent.MustShell(t, strings.ReplaceAll(forAgents, "kelp-agent", "kelp")) // the name of the unit on test hosts
	s.AwaitOutput(t, "kelp kubectl get nodes -o name", "node/rec-agent\nnode/rec-new")
	s.AwaitOutput(t, "cat "+scenario.DataDir+"/charts/shop-1.0.0.tgz", "an archive")
	s.AwaitOutput(t, "kelp kubectl -n kube-system get addons -o name | grep -o '[a-z]*\\.rec-.*'", "bank.rec-new\nsite.rec-new")
	bank.AwaitTransactions(t, s, before-1, "mtime < '"+lost+"'::timestamp + interval '1s'")
	bank.AwaitTransactions(t, s, 0, "mtime > '"+lost+"'::timestamp + interval '1s'")
	s.AwaitSite(t, "newer")
	s.MustKubectl(t, "exec", s.AwaitPod(t, "default", "app=site", scenario.PodUp).Name, "--", "true") // through the agent's tunnel
}
