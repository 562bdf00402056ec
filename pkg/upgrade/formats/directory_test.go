package formats

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/host/datadir"
	"github.com/kelp-project/kelp/pkg/host/membership"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/upgrade/formats/formatstest"
	"github.com/kelp-project/kelp/tests/need"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// files returns the digests of the files in a directory, without those of interrupted writes.
func files(t *testing.T, dir string) map[string]string {
	t.Helper()
	found := map[string]string{}
	must(t, fs.WalkDir(os.DirFS(dir), ".", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || strings.HasPrefix(d.Name(), ".") {
			return err
		}
		content, err := os.ReadFile(filepath.Join(dir, path))
		found[path] = digest(content)
		return err
	}))
	return found
}

func eachMachine(t *testing.T, test func(t *testing.T, format int, machine string)) {
	for _, format := range formatstest.Formats {
		for _, machine := range []string{formatstest.Server, formatstest.Joined, formatstest.Agent} {
			t.Run(fmt.Sprint(machine, format), func(t *testing.T) {
				t.Parallel()
				test(t, format, machine)
			})
		}
	}
}

func TestEveryFormatHasAMigrationAndAFixture(t *testing.T) {
	t.Parallel()
	for i, m := range migrations {
		if m.to != i+2 || i >= len(formatstest.Formats) || formatstest.Formats[i] != i+1 {
			t.Errorf("migration %d leads to format %d, and there are fixtures of %v", i, m.to, formatstest.Formats)
		}
	}
	if last := migrations[len(migrations)-1].to; last != datadir.Current {
		t.Errorf("the last migration leads to format %d, want %d", last, datadir.Current)
	}
}

func TestPreviousVersionFindsItsFilesUntilTheConfirmation(t *testing.T) {
	t.Parallel()
	eachMachine(t, func(t *testing.T, format int, machine string) {
		cfg := formatstest.Unpack(t, format, machine)
		before := files(t, cfg.DataDir)
		must(t, MigrateDirectory(t.Context(), cfg))
		after := files(t, cfg.DataDir)
		for path, sum := range before {
			isListOfServers1 := format == 1 && (path == "agent/cluster.json" || path == "agent/servers.json") // no rollback leads to format 1
			if renamed := strings.Replace(path, "gateway.yaml", "user-gateway.yaml", 1); after[path] != sum && after[renamed] != sum && !isListOfServers1 {
				t.Errorf("%s was changed or deleted", path)
			}
		}
		if got, err := datadir.Format(cfg.Paths()); got != format || err != nil {
			t.Errorf("before the confirmation, the format is %d, %v", got, err)
		}
		must(t, Confirm(cfg.Paths()))
		if got, err := datadir.Format(cfg.Paths()); got != datadir.Current || err != nil {
			t.Errorf("after the confirmation, the format is %d, %v", got, err)
		}
		known, _, err := membership.Read(cfg.Paths())
		must(t, err)
		if joined := machine != formatstest.Server; known.Joined() != joined || (len(known.Servers) > 0) != joined {
			t.Errorf("the machine knows the servers %+v and %d settings", known.Servers, len(known.Settings))
		}
		if want := machine == formatstest.Joined; datastore.Joined(cfg) != want || datastore.New(cfg).LoadBalanced() != want {
			t.Errorf("etcd members: %v", datastore.New(cfg).Members())
		}
	})
}

func TestServersOfFormat1GetTheSameKeys(t *testing.T) {
	t.Parallel()
	var keys []pki.SharedKeys
	for _, machine := range []string{formatstest.Server, formatstest.Joined} {
		cfg := formatstest.Unpack(t, 1, machine)
		if err := CheckMigrated(cfg.Paths()); err == nil {
			t.Error("a command may use the directory before its migration, and would create random keys")
		}
		must(t, MigrateDirectory(t.Context(), cfg))
		must(t, errors.Join(CheckMigrated(cfg.Paths()), pki.New(cfg).Ensure(t.Context())))
		k, err := pki.ReadSharedKeys(cfg.Paths())
		must(t, err)
		k.Generation = 0 // a server that joins does not know it at first
		keys = append(keys, k)
	}
	if !cmp.Equal(keys[0], keys[1]) {
		t.Error("the servers have different keys")
	}
}

// Format 2 would read the file as one with empty keys.
func TestInterruptedRotationOfFormat1IsCompleted(t *testing.T) {
	t.Parallel()
	cfg, other := formatstest.Unpack(t, 1, formatstest.Server), formatstest.Unpack(t, 2, formatstest.Server)
	next, err := pki.ReadSharedKeys(other.Paths())
	must(t, err)
	delete(next.Pairs, pki.KubeletCA)
	must(t, atomicfile.WriteJSON(filepath.Join(cfg.Paths().TLS, "next.json"), pki.SharedKeys{Generation: 7, Pairs: next.Pairs}))
	must(t, MigrateDirectory(t.Context(), cfg))
	must(t, pki.New(cfg).Ensure(t.Context()))
	got, err := pki.ReadSharedKeys(cfg.Paths())
	if err != nil || got.Generation != 7 || !cmp.Equal(got.Pairs[pki.EtcdCA], next.Pairs[pki.EtcdCA]) || len(got.ServiceAccount.Key) == 0 {
		t.Errorf("generation %d, %v", got.Generation, err)
	}
}

func TestUnsupportedDirectoryIsRefused(t *testing.T) {
	t.Parallel()
	for content, want := range map[string]string{
		`{"format":99,"kelp":"v9"}`: "format 99 of kelp v9, which is newer",
		`{"format":0}`:              "unknown format",
		`{"format":"3"}`:            "unknown format",
		``:                          "unknown format",
	} {
		cfg := formatstest.Unpack(t, 1, formatstest.Server)
		p := cfg.Paths()
		must(t, os.WriteFile(p.FormatFile, []byte(content), 0o600))
		before := files(t, cfg.DataDir)
		for _, err := range []error{datadir.CheckFormat(p), MigrateDirectory(t.Context(), cfg), Confirm(p)} {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: got %v, want %s", content, err, want)
			}
		}
		if diff := cmp.Diff(before, files(t, cfg.DataDir)); diff != "" {
			t.Errorf("%s: files have changed:\n%s", content, diff)
		}
		// This is the way back that the hint names.
		must(t, errors.Join(os.RemoveAll(filepath.Dir(p.TLS)), os.RemoveAll(filepath.Dir(p.AgentTLS))))
		must(t, MigrateDirectory(t.Context(), cfg))
	}
}

// killedVariable has the data directory that a child process of the test migrates.
const killedVariable = "KELP_TEST_MIGRATE"

func migrateAndConfirm(t *testing.T, cfg config.Config) {
	t.Helper()
	must(t, MigrateDirectory(t.Context(), cfg))
	must(t, Confirm(cfg.Paths()))
}

// strace kills a process at each call that changes a name in the directory.
func TestDirectoryMigrationSurvivesKill(t *testing.T) {
	if dir := os.Getenv(killedVariable); dir != "" {
		runtime.LockOSThread() // strace counts the calls of each thread
		migrateAndConfirm(t, formatstest.Machine(t, dir))
		return
	}
	need.Programs(t, "strace")
	t.Parallel()
	eachMachine(t, func(t *testing.T, format int, machine string) {
		whole := formatstest.Unpack(t, format, machine)
		migrateAndConfirm(t, whole)
		kills := 0
		for _, calls := range []string{"/^rename", "/^unlink"} {
			for n := 1; ; n++ {
				cfg := formatstest.Unpack(t, format, machine)
				child := exec.CommandContext(t.Context(), "strace", "-f", "-o", "/dev/null", "-e", "trace="+calls,
					"-e", fmt.Sprintf("inject=%s:signal=KILL:when=%d", calls, n), os.Args[0], "-test.run=^TestDirectoryMigrationSurvivesKill$")
				child.Env = append(os.Environ(), killedVariable+"="+cfg.DataDir)
				out, err := child.CombinedOutput()
				if err == nil {
					break
				} else if !strings.Contains(err.Error(), "killed") {
					t.Fatalf("%v: %s", err, out)
				}
				kills++
				migrateAndConfirm(t, cfg)
				if diff := cmp.Diff(files(t, whole.DataDir), files(t, cfg.DataDir)); diff != "" {
					t.Fatalf("after a kill at call %d of %s:\n%s", n, calls, diff)
				}
			}
		}
		if kills == 0 && format < datadir.Current {
			t.Error("the process was never killed")
		}
	})
}
