//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// onAgentNetwork is a pod without a controller in the host's network of the agent.
const onAgentNetwork = `
apiVersion: v1
kind: Pod
metadata: {name: single, namespace: default}
spec:
  nodeName: drill-agent
  hostNetwork: true
  terminationGracePeriodSeconds: 1
  containers: [{name: sleep, image: "kelp.local/busybox:v1.35.0", command: [sleep, "9999"]}]
`

// awaitDrill waits until kelp status reports that everything is back.
func awaitDrill(t *testing.T, s *scenario.Server) {
	t.Helper()
	hosts.Eventually(t, scenario.VolumesBack, "all volumes and workloads are back", func(ctx context.Context) error {
		out, err := s.Shell(ctx, "kelp status -o json || true")
		var st struct {
			Cluster struct{ Drill json.RawMessage }
		}
		var drill struct{ Complete bool }
		if err := errors.Join(err, json.Unmarshal([]byte(out), &st), json.Unmarshal(st.Cluster.Drill, &drill)); err != nil {
			return err
		}
		if !drill.Complete {
			return errors.New(string(st.Cluster.Drill))
		}
		return nil
	})
}

// checkReach checks whether the pods of the site and of the host's network can read a URL.
func checkReach(t *testing.T, s *scenario.Server, url string, want bool) {
	t.Helper()
	for _, pod := range []string{"deployment/site", "single"} {
		s.AwaitOutputWithin(t, scenario.PodUp, "kelp kubectl exec "+pod+" -- sh -c 'timeout 5 wget -qO/dev/null "+url+" 2>/dev/null && echo true || echo false'", fmt.Sprint(want))
	}
}

// A server with a virtual address and an agent with a volume keep running while a spare machine restores
// their snapshot. All that happens in the copy stays there.
func TestDrill(t *testing.T) {
	scenario.NeedHosts(t, 3)
	outside := scenario.ServeInLab(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	const virtual, shared = "10.88.0.231", "/root/shared"
	const settings = "api: {virtualAddress: " + virtual + "}\nsnapshots: {dir: " + shared + "}\n"
	original := scenario.OwnServer(t, scenario.SpecNamed("drill-one"), settings)
	original.MustStartKelp(t)
	agent := scenario.OwnHost(t, scenario.SpecNamed("drill-agent"), "agent", scenario.AgentConfig(original, original.AgentToken(t))+scenario.SiteLabel)
	agent.MustStartKelp(t)
	original.Apply(t, scenario.SiteWithVolume+"---"+onAgentNetwork)
	original.WriteSite(t, "saved")
	checkReach(t, original, outside, true)
	file, _, _ := strings.Cut(original.MustShell(t, "kelp snapshot save --volumes 2>/dev/null"), ":")
	original.WriteSite(t, "newer")

	spare := scenario.OwnServer(t, scenario.SpecNamed("drill-spare"), settings)
	spare.MustWriteFile(t, "/root/token", original.ServerToken(t))
	if _, err := spare.RunInput(t.Context(), original.MustShell(t, "tar -cP "+shared+" | base64"), "sh", "-c", "base64 -d | tar -xP"); err != nil {
		t.Fatal(err)
	}
	const listShared = "find " + shared + " -type f | sort | xargs sha256sum"
	sharedBefore := spare.MustShell(t, listShared)
	spare.CheckError(t, "--take-over", "snapshot", "restore", "--token-file=/root/token", file)
	spare.CheckError(t, virtual+":6443", "server", "--token-file=/root/token", "--restore="+file)
	// A start records its flag before it tries the restore.
	if left := spare.MustShell(t, "find "+scenario.DataDir+"/server ! -type d ! -name restore-flags.json"); left != "" {
		t.Errorf("the refused restores have written:\n%s", left)
	}
	original.CheckError(t, "a drill needs a machine of its own", "snapshot", "restore", "--drill", file)

	spare.RunCommands(t, "recover.md", "drill", map[string]string{"SNAPSHOT": file})
	awaitDrill(t, spare)
	t.Log(spare.MustShell(t, "kelp status; kelp doctor || true"))
	spare.AwaitOutput(t, "kelp status | grep -cE '^(drill +this is|Volume +default/pages +back|Deployment +default/site +back|Pod +default/single +back)'", "4")
	spare.AwaitSite(t, "saved")
	spare.AwaitOutput(t, "kelp kubectl get nodes -o name", "node/drill-spare")
	checkReach(t, spare, outside, false)
	const ping = "curl -sk --max-time 5 -o /dev/null https://%s:6443/ping && echo true || echo false"
	agent.AwaitOutput(t, fmt.Sprintf(ping, original.Address), "true")
	agent.AwaitOutput(t, fmt.Sprintf(ping, spare.Address), "false")
	spare.AwaitOutput(t, fmt.Sprintf(ping, virtual), "false")

	t.Run("it stays a drill", func(t *testing.T) {
		if err := spare.Reboot(t.Context()); err != nil {
			t.Fatal(err)
		}
		spare.MustStartKelp(t)
		spare.AwaitSite(t, "saved")
		spare.Apply(t, onAgentNetwork)
		checkReach(t, spare, outside, false)
		spare.WriteSite(t, "in-drill")
		own, _, _ := strings.Cut(spare.MustShell(t, "kelp snapshot save --volumes 2>/dev/null"), ":")
		spare.CheckError(t, "does not write to the bucket", "snapshot", "upload", own)
		spare.MustStopKelp(t)
		spare.CheckError(t, "holds a drill", "snapshot", "restore", file)
		spare.MustShell(t, "kelp snapshot restore --drill --drill-allow=0.0.0.0/0 "+file)
		spare.MustStartKelp(t)
		awaitDrill(t, spare)
		spare.AwaitSite(t, "saved")
		checkReach(t, spare, outside, true)
		checkReach(t, spare, "http://"+agent.Address+":8090/", false)
	})

	spare.MustKubectl(t, "delete", "deployment/site", "pvc/pages")
	original.MustStopKelp(t)
	original.MustStartKelp(t)
	scenario.AwaitResponder(t, agent, virtual, original)
	original.AwaitOutputWithin(t, scenario.PodUp, "kelp kubectl exec deployment/site -- cat /data/index.html", "newer")
	if after := spare.MustShell(t, listShared); after != sharedBefore {
		t.Errorf("the drill has changed the shared directory:\n%s\nbefore:\n%s", after, sharedBefore)
	}
}
