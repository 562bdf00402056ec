package restore

import (
	"errors"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/cluster/identity"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/upgrade/formats"
	"github.com/kelp-project/kelp/pkg/upgrade/formats/formatstest"
)

// Each case is the history of a server that has format 3 at first. The steps are:
//
//	A reset > keep   a start with --restore=A and --cluster-reset keeps the data; "-" has no flags
//	A > fail         it tries to restore A, and fails
//	old A            the release with format 3 starts with --restore=A, restores it and becomes ready
//	command A        kelp snapshot restore A
//	lose PATH        the user deletes a file or directory
func TestWhatAStartDoesWithItsFlags(t *testing.T) {
	t.Parallel()
	for name, history := range map[string]string{
		"flag stays set":                    "A > restore; A > keep; A > keep",
		"other spelling":                    "s3://b/f > restore; s3://b/f/ > keep",
		"command after the flag":            "A > restore; command B; A > keep; A > keep",
		"command after a failed flag":       "- > keep; A > fail; command B; A > keep; A > keep",
		"failed flag is tried again":        "A > fail; A > fail; A > restore; A > keep",
		"flags in a row":                    "A > restore; B > restore; C > restore; C > keep; A > keep; B > keep",
		"start without flags between":       "A > restore; - > keep; A > restore; A > keep",
		"new flag after a command":          "A > restore; command B; C > restore",
		"command and flag name one file":    "- > keep; command A; A > keep; command B; A > keep",
		"flag after a command and a start":  "command A; - > keep; A > restore",
		"reset stays set":                   "reset > reset; reset > keep; command A; reset > keep",
		"second reset":                      "reset > reset; - > keep; reset > reset",
		"both are new":                      "A reset > error; A > restore",
		"restore with a leftover reset":     "reset > reset; A reset > restore; A reset > keep",
		"resets with a leftover restore":    "A > restore; A reset > reset; A > keep; A reset > reset",
		"reset by hand, restore in service": "A > restore; reset > reset; reset > keep; A > keep",
		"rejoin with a leftover flag":       "A > restore; lose data/server/db/restore-flags.json; lose data/server/db/restored.json; A > keep",
		"data is missing":                   "A > restore; lose data/server/db; A > error",
		"machine starts over":               "A > restore; lose data/server/db/sqlite; lose identity.json; A > restore",
		"format 3":                          "old A; A > keep; command B; A > keep",
		"format 3, then a command":          "old A; command B; A > keep; A > keep",
		"format 3, then a new flag":         "old A; B > restore; A > keep",
		"format 3, flag after a command":    "command A; B > restore",
		"format 3, second flag":             "old A; old B; C > restore",
		"format 3, never ready":             "old A; lose identity.json; A > keep",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newRecovering(t)
			for step := range strings.SplitSeq(history, "; ") {
				verb, argument, _ := strings.Cut(step, " ")
				switch verb {
				case "old":
					s.restore(argument)
					s.must(identity.Remember(s.paths, argument, fencing.Known{}))
				case "command":
					s.restore(argument)
				case "lose":
					s.must(os.RemoveAll(filepath.Join(filepath.Dir(s.paths.Identity), argument)))
				default:
					s.start(step)
				}
			}
		})
	}
}

// recovering is a server whose restores and resets only write their markers.
type recovering struct {
	*testing.T
	cfg   config.Config
	paths config.Paths
}

func newRecovering(t *testing.T) recovering {
	root := t.TempDir()
	s := recovering{T: t, cfg: formatstest.Machine(t, filepath.Join(root, "data"))}
	s.must(os.Rename(formatstest.Unpack(t, 3, formatstest.Server).DataDir, s.cfg.DataDir))
	s.paths = s.cfg.Paths()
	s.paths.Identity = filepath.Join(root, "identity.json")
	return s
}

func (s recovering) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s recovering) nextEpoch() {
	epoch, err := fencing.Current(s.paths)
	s.must(errors.Join(err, epoch.Next("test", "one", noon).Write(s.paths.Epoch), identity.Forget(s.paths)))
}

func (s recovering) restore(source string) {
	last, _, err := lastRecord(s.paths)
	r := Record{File: path.Base(source) + store.Compressed, Source: source, Revision: last.Revision + 1, Kept: []string{"sqlite.before-restore"}}
	s.must(errors.Join(err, atomicfile.WriteJSON(s.paths.Restored, r)))
	s.nextEpoch()
}

func (s recovering) start(step string) {
	given, want, _ := strings.Cut(step, " > ")
	source, reset := strings.CutSuffix(given, "reset")
	flags := Flags{Restore: strings.Trim(source, " -"), Reset: reset}
	markers, err := ReadMarkers(s.paths, datastore.HasCluster(s.cfg))
	s.must(err)
	plan, err := PlanStart(markers, flags)
	if want == "error" && err != nil {
		return
	}
	if string(plan.Action) != strings.Replace(want, "fail", "restore", 1) {
		s.Fatalf("%s: the action is %q: %v", step, plan.Action, err)
	}
	s.must(plan.Record(s.Context(), s.paths))
	switch want {
	case "fail":
		return
	case "restore":
		s.restore(flags.Restore)
	case "reset":
		s.must(atomicfile.WriteJSON(s.paths.Reset, noon))
		s.nextEpoch()
	}
	s.must(errors.Join(identity.Remember(s.paths, flags.Restore, fencing.Known{}), formats.Confirm(s.paths)))
}
