package main

import (
	"crypto"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/util/keyutil"

	"github.com/kelp-project/kelp/pkg/upgrade/releases"
)

var someDay = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

func releaseNumber(number string) releases.Release {
	r := releases.Built("v1.37.3+kelp" + number)
	r.Date = someDay
	r.URL = "https://kelp.example"
	r.Checksums = map[string]string{"amd64": strings.Repeat("a", 64)}
	return r
}

// owner is a directory with a private key.
type owner struct {
	t   *testing.T
	dir string
	key crypto.Signer
}

func newOwner(t *testing.T) owner {
	pem := must(keyutil.MakeEllipticPrivateKeyPEM())
	o := owner{t: t, dir: t.TempDir(), key: must(keyutil.ParsePrivateKeyPEM(pem)).(crypto.Signer)}
	o.write("key", pem)
	return o
}

func (o owner) write(name string, text []byte) string {
	path := filepath.Join(o.dir, name)
	if err := os.WriteFile(path, text, 0o600); err != nil {
		o.t.Fatal(err)
	}
	return path
}

func (o owner) signed(serial int64, all ...releases.Release) []byte {
	return must(releases.List{Serial: serial, Releases: all}.Sign(o.key))
}

// sign runs the command with published files, and returns the list that it has written.
func (o owner) sign(published ...string) (releases.List, error) {
	command := options{list: o.dir + "/list", key: o.dir + "/key", create: true, published: published}
	if err := command.run(someDay); err != nil {
		return releases.List{}, err
	}
	return open(releases.Keys{o.key.Public()}, command.list)
}

func TestMergedListHasAllMarksAndTheLaterBuild(t *testing.T) {
	withdrawn := releaseNumber("1")
	withdrawn.Withdrawn = true
	rebuilt := releaseNumber("1")
	rebuilt.Manual = true
	rebuilt.Date = someDay.Add(time.Hour)
	rebuilt.URL = "https://kelp.example/rebuilt"
	both := rebuilt
	both.Withdrawn = true
	want := []releases.Release{both, releaseNumber("2"), releaseNumber("3")}
	serial := someDay.Unix() + 100 // from a clock that is ahead

	for _, order := range [][2]string{{"list", "published"}, {"published", "list"}} {
		o := newOwner(t)
		o.write(order[0], o.signed(serial, withdrawn, releaseNumber("3")))
		o.write(order[1], o.signed(1, rebuilt, releaseNumber("2")))
		got, err := o.sign(o.dir + "/published")
		if err != nil || got.Serial != serial+1 || !reflect.DeepEqual(got.Releases, want) {
			t.Errorf("%s: the list is %+v, %v", order, got, err)
		}
	}
}

func TestUnusablePublishedFileIsSkippedOnlyIfAListRemains(t *testing.T) {
	foreign := newOwner(t).signed(9, releaseNumber("2"))
	for name, text := range map[string][]byte{"foreign": foreign, "truncated": foreign[:len(foreign)/2]} {
		o := newOwner(t)
		unusable := o.write(name, text)
		if got, err := o.sign(unusable); err == nil || !strings.Contains(err.Error(), "RESTORE") {
			t.Errorf("%s: got the list %+v and %v, want an error that names RESTORE", name, got, err)
		}
		intact := o.write("intact", o.signed(1, releaseNumber("1")))
		got, err := o.sign(intact, unusable)
		if err != nil || !reflect.DeepEqual(got.Releases, []releases.Release{releaseNumber("1")}) {
			t.Errorf("%s: beside an intact file, the list is %+v, %v", name, got, err)
		}
		o.write("list", text)
		if _, err := o.sign(intact); err == nil {
			t.Errorf("%s: the file that the owner has named was ignored", name)
		}
	}
}
