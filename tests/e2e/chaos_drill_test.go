//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// drill restores a snapshot with its volumes on a new host, and deletes the claim in that copy.
func (c *chaos) drill(t *testing.T, s *scenario.Server) {
	c.awaitVolume(t, s)
	want := c.acknowledged(t)
	c.drills++
	spare := scenario.OwnServer(t, scenario.SpecNamed(fmt.Sprint("drill-", c.drills)), "")
	file := copySnapshotWithVolumes(t, s, spare)
	spare.MustWriteFile(t, "/root/token", s.ServerToken(t)+"\n")
	spare.MustShell(t, hosts.KelpPath+" snapshot restore --drill --token-file=/root/token "+file)
	spare.MustStartKelp(t)
	awaitRecordsInDrill(t, spare)
	expectRecords(t, "the volume of the drill", readRecords(t, spare), want)

	spare.MustKubectl(t, "-n", "keep", "delete", "deployment/records", "pvc/records", "--wait=false")
	spare.AwaitOutputWithin(t, 2*scenario.PodUp, "ls "+scenario.DataDir+"/storage | grep -c _keep_records || true", "0")
	for _, address := range []string{chaosAPI, chaosSite} {
		if spare.MustShell(t, "ip -o address show to "+address) != "" {
			t.Errorf("the drill has the address %s of the original", address)
		}
	}
	c.writer.awaitWrite(t)
	c.checkRecords(t, s)
	scenario.Destroy(t, spare)
}

// copySnapshotWithVolumes saves a snapshot on a server, and returns the path of its copy on another host.
func copySnapshotWithVolumes(t *testing.T, s, to *scenario.Server) string {
	var saved scenario.SnapshotEntry
	hosts.Eventually(t, volumeLimit, "save a snapshot with volumes", func(ctx context.Context) error {
		out, err := s.Run(ctx, hosts.KelpPath, "snapshot", "save", "--name=drill", "--volumes", "-o", "json")
		if err != nil {
			return err
		}
		return json.Unmarshal([]byte(out), &saved)
	})
	dir, name := path.Split(saved.Location)
	hosts.Eventually(t, scenario.Soon, "copy the snapshot", func(ctx context.Context) error {
		archive, err := s.Run(ctx, "tar", "-C", dir, "-cf-", name, "volumes") // fails during a prune
		if err == nil {
			_, err = to.RunInput(ctx, archive, "tar", "-C", "/root", "-xf-")
		}
		return err
	})
	return "/root/" + name
}

// awaitRecordsInDrill waits until kelp status lists the writer and its volume as back.
func awaitRecordsInDrill(t *testing.T, s *scenario.Server) {
	type item struct {
		Name string
		Back bool
	}
	hosts.Eventually(t, 4*scenario.PodUp, "the drill lists the writer and its volume as back", func(ctx context.Context) error {
		r, err := s.Exec(ctx, "", hosts.KelpPath, "status", "-o", "json") // exits with status 3 if a component is not ready
		if err != nil {
			return err
		}
		var status struct {
			Cluster struct {
				Drill struct{ Volumes, Workloads []item }
			}
		}
		if err := json.Unmarshal([]byte(r.Stdout), &status); err != nil {
			return fmt.Errorf("%w: %s", err, r.Stderr)
		}
		drill, back := status.Cluster.Drill, item{Name: recordsClaim, Back: true}
		if !slices.Contains(drill.Volumes, back) || !slices.Contains(drill.Workloads, back) {
			return fmt.Errorf("the drill has %+v", drill)
		}
		return nil
	})
}
