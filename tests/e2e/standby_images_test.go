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
)

// privateNotes has the parameter IMAGE. Each start adds the name of its node to a file.
const privateNotes = `
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: notes}
spec:
  selector: {matchLabels: {app: notes}}
  template:
    metadata: {labels: {app: notes}}
    spec:
      imagePullSecrets: [{name: pull}]
      containers:
      - name: main
        image: %s
        imagePullPolicy: IfNotPresent
        command: [sh, -c, "echo $NODE >>/data/nodes; sync /data/nodes; exec sleep 1d"]
        env: [{name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}]
        volumeMounts: [{name: data, mountPath: /data}]
      volumes: [{name: data, persistentVolumeClaim: {claimName: notes}}]
`

// Two machines and a witness: a claim with a private image fails over while its registry is off.
func TestWitnessAndFailoverWithoutRegistry(t *testing.T) {
	scenario.NeedThreeServers(t)
	machines, witness := startWithWitness(t)
	registry := scenario.StartRegistry(t, "team/notes:1")
	image := registry + "/team/notes:1"
	for _, s := range machines {
		s.MustMountBtrfs(t)
		s.MustWriteFile(t, "/etc/kelp/registries.yaml", fmt.Sprintf("mirrors: {%q: {endpoint: [%q]}}\n", registry, "http://"+registry))
		s.MustShell(t, "rm /var/lib/kelp/images/*; kelp crictl rmi "+scenario.WebImage) // it has the same content
	}
	setPassword := func(password string) {
		witness.Apply(t, witness.MustKubectl(t, "create", "secret", "docker-registry", "pull", "--docker-server="+registry, "--docker-username=ali", "--docker-password="+password, "--dry-run=client", "-o", "yaml"))
	}
	setPassword(scenario.RegistryPassword)
	witness.Apply(t, pgtest.Claim("notes", "")+fmt.Sprintf(privateNotes, image))
	primary := serverNamed(machines, witness.AwaitPod(t, "default", "app=notes", scenario.Ready).Spec.NodeName)
	standby := except(machines, primary)[0]

	setPassword("expired")
	witness.MustKubectl(t, "annotate", "pvc", "notes", "kelp.io/standby=auto")
	const warning = "the images for claim default/notes are not ready on its standby"
	witness.AwaitDiagnosis(t, scenario.FailedOver, "warning", warning, image)
	witness.AwaitEvent(t, "default", "notes", warning)
	setPassword(scenario.RegistryPassword)
	witness.AwaitPod(t, "kube-system", "app.kubernetes.io/name=kelp-standby-images", scenario.Ready)
	witness.AwaitNoFinding(t, "warning", warning)
	// The kubelet's garbage collection spares an image whose ID is in a mount of a container.
	const mounted = `kelp crictl inspect -o go-template --template '{{.status.mounts}}' $(kelp crictl ps -q --name pause)`
	standby.MustShell(t, mounted+` | grep -F "image:$(kelp crictl inspecti -o go-template --template '{{.status.id}}' `+image+`)"`)

	witness.MustKubectl(t, "run", "stranger", "--image="+image, "--image-pull-policy=Never", `--overrides={"spec":{"nodeName":"`+standby.Name+`"}}`)
	witness.AwaitOutputWithin(t, scenario.PodUp, `kelp kubectl get pod stranger -o 'jsonpath={.status.containerStatuses[0].state.waiting.reason}'`, "ErrImageNeverPull")

	standby.MustShell(t, "registry="+registry+`; nft "add table inet faults; add chain inet faults out { type filter hook output priority 0; }
		add rule inet faults out ip daddr ${registry%:*} tcp dport ${registry#*:} reject"`)
	hosts.Eventually(t, scenario.FailedOver, "the standby is armed", func(ctx context.Context) error {
		_, err := pgtest.Postgres{Claim: "notes"}.CheckArmed(ctx, witness.Host, time.Time{})
		return err
	})
	unplug(t, primary)
	witness.AwaitOutputWithin(t, scenario.FailedOver, "timeout 10 kelp kubectl exec notes-0 -- cat /data/nodes | uniq", primary.Name+"\n"+standby.Name)
}

func startWithWitness(t *testing.T) (machines []*scenario.Server, witness *scenario.Server) {
	first := scenario.OwnServer(t, scenario.SpecNamed("pair-1"), "")
	first.MustStartKelp(t)
	joining := scenario.ServerConfig(first, first.ServerToken(t))
	second := scenario.OwnHost(t, scenario.SpecNamed("pair-2"), "server", joining)
	second.MustStartKelp(t)
	witness = scenario.OwnHost(t, scenario.SpecNamed("witness"), "server", joining)
	witness.RunBlock(t, "grow.md", "witness", nil)
	witness.MustStartKelp(t)
	first.AwaitVoters(t, scenario.Ready, 3, 0)
	witness.MustShell(t, "kelp kubectl get node witness -o 'jsonpath={.spec.taints}' | grep witness")
	return []*scenario.Server{first, second}, witness
}
