package cluster

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/containerd/containerd/v2/pkg/archive/compression"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/config"
)

func TestUpgradeSurvivesConversion(t *testing.T) {
	t.Parallel()
	at := metav1.NewTime(now.Local())
	u := apis.Upgrade{
		ObjectMeta: metav1.ObjectMeta{Name: "x", UID: "1", ResourceVersion: "7"},
		Spec:       apis.UpgradeSpec{Version: "v2", URL: "https://kelp.example/", Cordon: true},
		Status:     apis.UpgradeStatus{Phase: apis.Running, Nodes: []apis.UpgradeNode{{Name: "a", State: apis.Running, Started: &at}, {Name: "b"}}},
	}
	o, err := apis.Encode(apis.UpgradeKind, u)
	if err != nil {
		t.Fatal(err)
	}
	if o.GetKind() != apis.UpgradeKind || o.GetAPIVersion() != "kelp.io/v1" || o.GetResourceVersion() != "7" {
		t.Errorf("object: %v", o)
	}
	back, err := apis.Decode[apis.Upgrade](o)
	if err != nil || !reflect.DeepEqual(back, u) {
		t.Errorf("%+v, %v; want %+v", back, err, u)
	}
}

func TestTimeoutHasDefault(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]time.Duration{"": 5 * time.Minute, "90s": 90 * time.Second, "-1s": 5 * time.Minute, "soon": 5 * time.Minute} {
		if got := timeoutOf(apis.Upgrade{Spec: apis.UpgradeSpec{Timeout: text}}); got != want {
			t.Errorf("%q is %s, want %s", text, got, want)
		}
	}
}

func TestChecksumForArchitecture(t *testing.T) {
	t.Parallel()
	one := apis.UpgradeSpec{SHA256: "1"}
	directory := apis.UpgradeSpec{Checksums: map[string]string{"amd64": "2"}}
	for _, c := range []struct {
		spec       apis.UpgradeSpec
		arch, want string
		fails      bool
	}{{one, "amd64", "1", false}, {directory, "amd64", "2", false}, {directory, "arm64", "", true}, {apis.UpgradeSpec{}, "amd64", "", false}} {
		if got, err := checksumOf(c.spec, c.arch); got != c.want || (err != nil) != c.fails {
			t.Errorf("%+v on %s: %q, %v; want %q", c.spec, c.arch, got, err, c.want)
		}
	}
}

func TestNamePrefixIsValid(t *testing.T) {
	t.Parallel()
	for _, version := range []string{"v1.37.2+kelp1", "v1.37.2+kelp.0.ABCDEF12", "dev", "_"} {
		if name := namePrefix(version) + "x7k2p"; len(validation.IsDNS1123Subdomain(name)) > 0 {
			t.Errorf("version %s: invalid name %s", version, name)
		}
	}
}

func TestFailureOfOtherUpgradeIsIgnored(t *testing.T) {
	t.Parallel()
	n := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{failureAnnotation: `{"upgrade":"1","message":"no room"}`}}}
	if got := failureOf(n, "1"); got != "no room" {
		t.Errorf("failure: %q", got)
	}
	if got := failureOf(n, "2"); got != "" {
		t.Errorf("failure of another upgrade: %q", got)
	}
	n.Annotations[failureAnnotation] = "nonsense"
	if got := failureOf(n, "1"); got != "" {
		t.Errorf("failure in an invalid annotation: %q", got)
	}
}

func TestProgramsRequireNodeCertificate(t *testing.T) {
	t.Parallel()
	cfg := config.Default()
	cfg.DataDir = t.TempDir()
	good := strings.Repeat("0a", 32)
	if err := os.MkdirAll(cfg.Paths().Programs, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(programPath(cfg, good), []byte("program"), 0o600); err != nil {
		t.Fatal(err)
	}
	node := "node-1"
	mux := http.NewServeMux()
	mux.Handle(ProgramHandler(cfg, func(*http.Request) string { return node }))
	get := func(path string) (int, string) {
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, path, nil)
		r.Header.Set("Accept-Encoding", packed)
		mux.ServeHTTP(w, r)
		return w.Code, w.Body.String()
	}
	code, text := get(programsPath + good)
	program, err := compression.DecompressStream(strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	if text, err := io.ReadAll(program); code != http.StatusOK || err != nil || string(text) != "program" {
		t.Errorf("with a certificate: %d, %q, %v", code, text, err)
	}
	for _, path := range []string{strings.Repeat("0b", 32), "trial.json", "..%2ftrial.json"} {
		if code, _ := get(programsPath + path); code != http.StatusNotFound {
			t.Errorf("%s: %d", path, code)
		}
	}
	node = ""
	if code, _ := get(programsPath + good); code != http.StatusUnauthorized {
		t.Errorf("without a certificate: %d", code)
	}
}

// Programs are deleted if no active Upgrade refers to them, except for new ones.
func TestRemovePrograms(t *testing.T) {
	t.Parallel()
	cfg := config.Default()
	cfg.DataDir = t.TempDir()
	m := NewNodeUpgrader(func() config.Config { return cfg }, nil, nil, nil)
	if err := m.removePrograms(nil); err != nil {
		t.Errorf("without a directory: %v", err)
	}
	if err := os.MkdirAll(cfg.Paths().Programs, 0o700); err != nil {
		t.Fatal(err)
	}
	needed, finished, recent := strings.Repeat("1", 64), strings.Repeat("2", 64), strings.Repeat("3", 64)
	for _, name := range []string{needed, finished, recent} {
		if err := os.WriteFile(programPath(cfg, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		if name != recent {
			old := time.Now().Add(-2 * programGrace)
			if err := os.Chtimes(programPath(cfg, name), old, old); err != nil {
				t.Fatal(err)
			}
		}
	}
	all := []apis.Upgrade{{Spec: apis.UpgradeSpec{SHA256: needed}}, {Spec: apis.UpgradeSpec{SHA256: finished}, Status: apis.UpgradeStatus{Phase: apis.Done}}}
	if err := m.removePrograms(all); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]bool{needed: true, finished: false, recent: true} {
		if _, err := os.Stat(programPath(cfg, name)); (err == nil) != want {
			t.Errorf("%.4s…: %v", name, err)
		}
	}
}
