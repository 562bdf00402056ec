package hostruntime

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	cri "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/kelp-project/kelp/pkg/config"
)

func parse(t *testing.T, text string) (s settings) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &s); err != nil {
		t.Fatal(err)
	}
	return s
}

func TestRuntimeMustFindTheNetwork(t *testing.T) {
	t.Parallel()
	for cni, want := range map[string]string{
		`{}`: "<nil>",
		`{"binDir": "", "binDirs": ["/usr/lib/cni", "/opt/cni/bin/"], "confDir": "/etc/cni/net.d"}`: "<nil>",
		`{"binDir": "/usr/lib/cni", "confDir": "/etc/cni/net.d"}`:                                   "set cni.bin_dir to /opt/cni/bin",
		`{"binDir": "/opt/cni/bin", "confDir": "/srv/net.d"}`:                                       "set cni.conf_dir to /etc/cni/net.d",
	} {
		if err := parse(t, `{"cni": `+cni+`}`).checkCNI(config.Default().Paths()); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", cni, err, want)
		}
	}
}

func TestCgroupDriverOfOldAndNewRuntimes(t *testing.T) {
	t.Parallel()
	s := parse(t, `{"containerd": {"defaultRuntimeName": "crun", "runtimes": {"crun": {"options": {"SystemdCgroup": true}}}}}`)
	if !s.usesSystemd(nil) || (settings{}).usesSystemd(nil) {
		t.Error("the settings of an old containerd do not decide")
	}
	if s.usesSystemd(&cri.LinuxRuntimeConfiguration{CgroupDriver: cri.CgroupDriver_CGROUPFS}) {
		t.Error("the reported driver does not decide")
	}
}

func TestMissingRuntimeNamesTheSetting(t *testing.T) {
	t.Parallel()
	cfg := config.Default()
	cfg.Containerd.Endpoint = t.TempDir() + "/none.sock"
	if _, err := Inspect(t.Context(), cfg); !strings.Contains(fmt.Sprint(err), "start it, or correct containerd.endpoint") {
		t.Errorf("got %v", err)
	}
}

func TestSwitchIsRefusedWhileTheOtherRuntimeHasPods(t *testing.T) {
	t.Parallel()
	const embedded, host = "/containerd.sock", "/host.sock"
	for _, c := range []struct {
		podsIn, configured string
		refused            bool
	}{
		{"", host, false}, {"", embedded, false}, {embedded, embedded, false}, {host, host, false}, {host, "/link" + host, false},
		{embedded, host, true}, {host, embedded, true}, {host, "/other.sock", true},
	} {
		dir := t.TempDir()
		p := config.Paths{RunDir: dir, ContainerdState: dir, ContainerdSocket: dir + c.configured}
		var err error
		switch c.podsIn {
		case embedded:
			err = os.MkdirAll(dir+"/io.containerd.runtime.v2.task/k8s.io/abc", 0o700)
		case host:
			err = os.WriteFile(record(p), []byte(dir+host), 0o600)
		}
		if err := errors.Join(err, os.Symlink(".", dir+"/link")); err != nil {
			t.Fatal(err)
		}
		if err := CheckSwitch(p); (err != nil) != c.refused {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
