//go:build e2e && release

package e2e

import (
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/random"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/kelp-project/kelp/pkg/upgrade/formats/formatstest"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// fixturesDir has data of each earlier release, for the unit tests of the migrations.
const fixturesDir = "../../pkg/upgrade/formats/formatstest/testdata"

// A release writes the fixtures that are missing: the data directories of a server with SQLite, of
// a server that joined it later and of an agent, and a snapshot. Since format 3, the first server also
// has the backup of a volume and an imported image. Since format 4, it has a volume in its trash, and
// fills a bucket. Since format 5, it has an open alert, and the standby copy of a volume of the agent.
// Since format 6, the second server has alerts that it has sent without a quorum.
func TestReleaseHasFixtures(t *testing.T) {
	eachRelease(t, func(t *testing.T, r release) {
		scenario.NeedHosts(t, 4)
		dir := filepath.Join(fixturesDir, fmt.Sprintf("format%d", r.format))
		if _, err := os.Stat(filepath.Join(dir, "joined.tar.zst")); err == nil { // it is written last
			return
		}
		writeFixtures(t, r, dir)
		t.Logf("wrote %s: commit it", dir)
	})
}

func writeFixtures(t *testing.T, r release, dir string) {
	config := ""
	if r.format > 1 {
		config = "disable: [gateway]\n" // its definitions are larger than everything else
	}
	if r.format > 2 {
		config = "disable: [gateway, gateway-api]\n"
	}
	s := r.boot(t, fmt.Sprint("first", r.format), "server", config)
	s.MustStartKelp(t)
	agent := r.boot(t, fmt.Sprint("agent", r.format), "agent", scenario.AgentConfig(s, s.AgentToken(t))+"node: {taints: ['old=yes:PreferNoSchedule']}\n")
	agent.MustStartKelp(t)
	s.AwaitNode(t, agent.Name, scenario.Joined)
	agentFiles := "server"
	if r.format > 4 {
		r.startOngoing(t, standby.Manual, agent, s)
		agentFiles += " storage"
	}
	data := r.fill(t, s, s)
	if r.format > 2 {
		backUpVolumes(t, s)
		s.MustShell(t, "kelp image import "+saveSmallImage(t, s))
	}
	files := "server created-token old.snapshot.zst"
	if r.format > 3 {
		fillTrash(t, s, s)
		files += " storage"
	}
	s.MustWriteFile(t, scenario.DataDir+"/created-token", data.token)
	s.MustShell(t, "cp "+data.snapshot+" "+scenario.DataDir+"/old.snapshot.zst")
	s.MustStopKelp(t)
	saveFixture(t, s, filepath.Join(dir, "server.tar.zst"), "--exclude='server/snapshots/*.snapshot*' "+files)
	s.MustStartKelp(t)
	if r.format > 3 {
		fillBucket(t, s, filepath.Join(dir, "bucket.tar.zst"))
	}

	second := r.boot(t, fmt.Sprint("second", r.format), "server", scenario.ServerConfig(s, s.ServerToken(t)))
	second.MustStartKelp(t)
	s.AwaitVoters(t, scenario.Soon, 1, 1)
	agent.MustStopKelp(t)
	if r.format > 5 {
		alertWithoutQuorum(t, s, second)
	}
	second.MustStopKelp(t)
	saveFixture(t, agent, filepath.Join(dir, "agent.tar.zst"), agentFiles)
	saveFixture(t, second, filepath.Join(dir, "joined.tar.zst"), "--exclude=member --exclude=server/manifests server")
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
	saveArchive(t, s, file, "cd "+scenario.DataDir+" && tar -c --exclude='agent/containerd*' --exclude=agent/restic-cache "+args+" agent $(ls version.json format.json 2>/dev/null)")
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
