//go:build e2e && release

package e2e

import (
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/random"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/kelp-project/kelp/pkg/host/datadir"
	"github.com/kelp-project/kelp/pkg/upgrade/formats/formatstest"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// fixturesDir has data of each earlier release, for the unit tests of the migrations.
const fixturesDir = "../../pkg/upgrade/formats/formatstest/testdata"

// withoutGateway is the configuration of the servers of fixtures. The definitions of the gateway are larger than
// everything else.
const withoutGateway = "disable: [gateway, gateway-api]\n"

// fixtureFile returns the path of the archive with a machine of a format.
func fixtureFile(format int, machine string) string {
	return filepath.Join(fixturesDir, fmt.Sprint("format", format), machine+".tar.zst")
}

// writeIfMissing writes the fixtures of a cluster in the newest of the formats, unless the fixture that is written last exists.
func writeIfMissing(t *testing.T, last string, write func(*testing.T, release)) {
	writer := lastRelease
	if slices.Contains(formatstest.Formats, datadir.Current) {
		writer = release{format: datadir.Current}
	}
	file := fixtureFile(writer.format, last)
	if _, err := os.Stat(file); err == nil {
		return
	}
	write(t, writer)
	t.Logf("wrote fixtures to %s: commit them", filepath.Dir(file))
}

// The newest format gets its fixtures, if they are missing: the data directories of a server with SQLite, of
// a server that joined it later and of an agent, a snapshot and a bucket. The first server has the backup of a
// volume, an imported image, a volume in its trash, an open alert, and the standby copy of a volume of the
// agent. The second server has alerts that it has sent without a quorum.
func TestReleaseHasFixtures(t *testing.T) {
	scenario.NeedHosts(t, 3)
	writeIfMissing(t, formatstest.Joined, writeFixtures)
}

func writeFixtures(t *testing.T, r release) {
	s := r.bootWithBtrfs(t, fmt.Sprint("first", r.format), "server", withoutGateway)
	s.MustStartKelp(t)
	agent := r.bootWithBtrfs(t, fmt.Sprint("agent", r.format), "agent", scenario.AgentConfig(s, s.AgentToken(t))+oldTaint)
	agent.MustStartKelp(t)
	s.AwaitNode(t, agent.Name, scenario.Joined)
	startOngoing(t, standby.Manual, agent, s)
	data := storeOldData(t, s, s)
	backUpVolumes(t, s)
	s.MustShell(t, "kelp image import "+saveSmallImage(t, s))
	fillTrash(t, s, s)
	s.MustWriteFile(t, scenario.DataDir+"/created-token", data.token)
	s.MustShell(t, "cp "+data.snapshot+" "+scenario.DataDir+"/old.snapshot.zst")
	s.MustStopKelp(t)
	saveFixture(t, s, fixtureFile(r.format, formatstest.Server), "--exclude='server/snapshots/*.snapshot*' server created-token old.snapshot.zst storage")
	s.MustStartKelp(t)
	fillBucket(t, s, fixtureFile(r.format, "bucket"))

	second := r.bootWithBtrfs(t, fmt.Sprint("second", r.format), "server", scenario.ServerConfig(s, s.ServerToken(t)))
	second.MustStartKelp(t)
	s.AwaitVoters(t, scenario.Soon, 1, 1)
	agent.MustStopKelp(t)
	alertWithoutQuorum(t, s, second)
	second.MustStopKelp(t)
	saveFixture(t, agent, fixtureFile(r.format, formatstest.Agent), "server storage")
	saveFixture(t, second, fixtureFile(r.format, formatstest.Joined), "--exclude=member --exclude=server/manifests server")
}

// alertWithoutQuorum stops the only voter, and waits until the other server has recorded its alert about that.
func alertWithoutQuorum(t *testing.T, voter, other *scenario.Server) {
	t.Helper()
	const dir = scenario.DataDir + "/server"
	other.AwaitOutput(t, "grep -q http "+dir+"/db/secret-settings.json && echo known", "known") // the webhook
	voter.MustStopKelp(t)
	other.AwaitOutputWithin(t, alertLimit, "grep -q no-quorum "+dir+"/unshared-alerts.json && echo recorded", "recorded")
}

// fillBucket lets a server save a snapshot with its volume to a new bucket, and stores the objects.
func fillBucket(t *testing.T, s *scenario.Server, file string) {
	t.Helper()
	const dropIn = scenario.ConfigFile + ".d/bucket.yaml"
	bucket := scenario.BootBucket(t)
	bucket.CreateSecret(t, s)
	s.MustStopKelp(t)
	s.MustShell(t, "rm "+scenario.DataDir+"/server/snapshots/*.snapshot*") // they would be uploaded, too
	s.MustWriteFile(t, "/etc/ssl/certs/ca-certificates.crt", bucket.MustShell(t, "cat /etc/db/ca.crt")+"\n")
	s.MustWriteFile(t, dropIn, bucket.Config())
	s.MustStartKelp(t)
	bucket.SaveWithVolumes(t, s, 1)
	s.MustStopKelp(t)
	saveArchive(t, bucket.Server, file, "tar -c -C /var/tmp/store/backups "+formatstest.BucketFolder)
	scenario.Destroy(t, bucket.Server)
	s.MustShell(t, "rm "+dropIn)
	s.MustStartKelp(t)
}

// saveSmallImage puts the archive of an image without a program on the host, and returns its path.
func saveSmallImage(t *testing.T, s *scenario.Server) string {
	t.Helper()
	file, path := filepath.Join(t.TempDir(), "image.tar"), archivesDir+"/small.tar"
	image, err := mutate.ConfigFile(empty.Image, &v1.ConfigFile{OS: "linux", Architecture: runtime.GOARCH, RootFS: v1.RootFS{Type: "layers"}})
	if err != nil {
		t.Fatal(err)
	}
	layer, err := random.Layer(1000, types.DockerLayer)
	if err == nil {
		image, err = mutate.AppendLayers(image, layer)
	}
	if err == nil {
		err = hosts.WriteArchive(file, formatstest.Image, image)
	}
	if err == nil {
		err = s.CopyIn(t.Context(), file, path)
	}
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// saveFixture stores files of the data directory: those in the arguments of tar, and those of kelp
// itself in agent/.
func saveFixture(t *testing.T, s *scenario.Server, file, args string) {
	t.Helper()
	saveArchive(t, s, file, "cd "+scenario.DataDir+" && tar -c --exclude='agent/containerd*' --exclude=agent/restic-cache "+args+" agent version.json format.json")
}

// saveArchive compresses the output of a script on the host into a file of this machine.
func saveArchive(t *testing.T, s *scenario.Server, file, script string) {
	t.Helper()
	text := s.MustShell(t, script+" | zstd -19 --long | base64")
	archive, err := base64.StdEncoding.DecodeString(text)
	if err == nil {
		err = os.MkdirAll(filepath.Dir(file), 0o755)
	}
	if err == nil {
		err = os.WriteFile(file, archive, 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
}
