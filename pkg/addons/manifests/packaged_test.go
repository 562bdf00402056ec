package manifests

import (
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	apiextensions "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/client-go/kubernetes/scheme"
	aggregator "k8s.io/kube-aggregator/pkg/apis/apiregistration/v1"
	"sigs.k8s.io/yaml"

	"github.com/kelp-project/kelp/manifests"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/pki"
)

// validName matches names of objects.
var validName = regexp.MustCompile(`^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$`)

func completed(t *testing.T, change func(*config.Config)) config.Config {
	t.Helper()
	cfg := config.Default()
	cfg.DataDir = t.TempDir()
	change(&cfg)
	cfg, err := cfg.Complete(config.Host{Name: "one", IPv4: netip.MustParseAddr("192.0.2.1"), IPv6: netip.MustParseAddr("2001:db8::1")})
	if err != nil {
		t.Fatal(err)
	}
	file := pki.CAFiles(cfg.Paths(), pki.KubeletCA).Cert
	if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(kubeletCA), 0o600)); err != nil {
		t.Fatal(err)
	}
	return cfg
}

// kubeletCA replaces the certificate of the kubelet CA.
const kubeletCA = "-----BEGIN CERTIFICATE-----\nkubelets\n-----END CERTIFICATE-----\n"

func TestKubeletCAIsInAConfigMap(t *testing.T) {
	t.Parallel()
	cfg := completed(t, func(*config.Config) {})
	files, err := render(cfg)
	if err != nil {
		t.Fatal(err)
	}
	i := slices.IndexFunc(files, func(f File) bool { return f.Path == "kubelet-serving-ca.yaml" })
	if i < 0 {
		t.Fatal("missing manifest")
	}
	docs, err := Parse(files[i].Path, files[i].Data)
	if err != nil {
		t.Fatal(err)
	}
	for _, d := range docs {
		if d.Object.GetKind() == "ConfigMap" {
			if got, _, err := unstructured.NestedString(d.Object.Object, "data", "ca.crt"); err != nil || got != kubeletCA {
				t.Errorf("the ConfigMap has %q, %v", got, err)
			}
			return
		}
	}
	t.Error("missing ConfigMap")
}

func TestPackagedManifestsHaveNoUnknownFields(t *testing.T) {
	t.Parallel()
	kinds := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{scheme.AddToScheme, apiextensions.AddToScheme, aggregator.AddToScheme} {
		if err := add(kinds); err != nil {
			t.Fatal(err)
		}
	}
	strict := serializer.NewCodecFactory(kinds, serializer.EnableStrict).UniversalDeserializer()
	for name, change := range map[string]func(*config.Config){
		"single": func(*config.Config) {},
		"dual": func(c *config.Config) {
			c.Network.ClusterCIDRs = []netip.Prefix{netip.MustParsePrefix("10.42.0.0/16"), netip.MustParsePrefix("fd42::/48")}
			c.Network.ServiceCIDRs = []netip.Prefix{netip.MustParsePrefix("10.43.0.0/16"), netip.MustParsePrefix("fd43::/108")}
		},
	} {
		cfg := completed(t, change)
		files, err := render(cfg)
		if err != nil || len(files) < 6 {
			t.Fatalf("%s: %d manifests, %v", name, len(files), err)
		}
		for _, f := range files {
			docs, err := Parse(f.Path, f.Data)
			if err != nil {
				t.Errorf("%s: %s: %v", name, f.Path, err)
			}
			for _, d := range docs {
				checkStrictly(t, strict, f.Path, d)
			}
		}
	}
}

func checkStrictly(t *testing.T, strict runtime.Decoder, path string, d Document) {
	t.Helper()
	text, err := yaml.Marshal(d.Object.Object)
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := strict.Decode(text, nil, nil); err != nil {
		t.Errorf("%s, line %d: %s: %v", path, d.Line, refOf(d.Object), err)
	}
	for _, image := range imagesOf(d.Object) {
		if !strings.HasPrefix(image, "kelp.local/") {
			t.Errorf("%s, line %d: image %s is not included in kelp", path, d.Line, image)
		}
	}
}

func imagesOf(o *unstructured.Unstructured) []string {
	var images []string
	containers, _, _ := unstructured.NestedSlice(o.Object, "spec", "template", "spec", "containers")
	for _, c := range containers {
		if m, ok := c.(map[string]any); ok {
			image, _ := m["image"].(string)
			images = append(images, image)
		}
	}
	return images
}

// Root on a node can use the token of its gateway pod.
func TestGatewayCanOnlyReadItsSecrets(t *testing.T) {
	t.Parallel()
	files, err := render(completed(t, func(c *config.Config) {
		c.Gateway = config.Gateway{AccessLog: true, TrustedProxies: []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")}}
	}))
	if err != nil {
		t.Fatal(err)
	}
	docs, err := Parse("gateway.yaml", files[slices.IndexFunc(files, func(f File) bool { return f.Path == "gateway.yaml" })].Data)
	if err != nil {
		t.Fatal(err)
	}
	var permissions []string
	for _, d := range docs {
		rules, _, _ := unstructured.NestedSlice(d.Object.Object, "rules")
		for _, r := range rules {
			rule := r.(map[string]any)
			permissions = append(permissions, fmt.Sprintf("%s %s%v%v", d.Object.GetKind(), d.Object.GetNamespace(), rule["resources"], rule["verbs"]))
		}
		if d.Object.GetKind() == "DaemonSet" {
			if text, _ := d.Object.MarshalJSON(); !strings.Contains(string(text), `"args":["--access-log","--trusted-proxies=192.0.2.0/24","--cluster-networks=10.`) {
				t.Errorf("the pods do not have the settings: %s", text)
			}
		}
	}
	want := []string{"Role kelp-gateway[secrets][get list watch]", "ClusterRole [endpointslices][get list watch]"}
	if !slices.Equal(permissions, want) {
		t.Errorf("the gateway has the permissions %q, want %q", permissions, want)
	}
}

func TestEveryPackagedComponentCanBeDisabled(t *testing.T) {
	t.Parallel()
	embedded := []string{"servicelb", names.GatewayAPI, names.Helm, names.NetworkPolicy, names.KubeProxy}
	for _, name := range config.PackagedComponents {
		if _, err := fs.Stat(manifests.FS, name+".yaml"); err != nil && !slices.Contains(embedded, name) {
			t.Errorf("--disable=%s has no effect: %v", name, err)
		}
	}
}

func TestPackagedManifestsAreCopiedToTheDirectory(t *testing.T) {
	t.Parallel()
	cfg := completed(t, func(*config.Config) {})
	p := &packaged{cfg: cfg}
	at := func(name string) string { return filepath.Join(cfg.Paths().Manifests, name) }
	read := func(want int) (skipped []string) {
		t.Helper()
		files, err := p.read()
		if err != nil || len(files) != want {
			t.Errorf("%d files, want %d, %v", len(files), want, err)
		}
		for _, f := range files {
			if f.Skipped {
				skipped = append(skipped, f.Path)
			} else if text, err := os.ReadFile(at(f.Path)); err != nil || !strings.HasSuffix(string(text), string(f.Data)) {
				t.Errorf("the copy of %s differs from the applied manifest: %v", f.Path, err)
			}
		}
		return skipped
	}
	if err := os.MkdirAll(cfg.Paths().Manifests, 0o700); err != nil {
		t.Fatal(err)
	}
	all, err := fs.ReadDir(manifests.FS, ".")
	if err != nil {
		t.Fatal(err)
	}
	read(len(all))
	for _, name := range []string{"coredns.yaml", "runtimes.yaml", "runtimes.yaml.skip"} {
		if err := os.WriteFile(at(name), []byte("edited"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	cfg.Components.Disable = []string{"metrics-server"}
	p.setConfig(cfg)
	if skipped := read(len(all) - 1); !slices.Equal(skipped, []string{"runtimes.yaml"}) {
		t.Errorf("skipped %v", skipped)
	}
	if text, err := os.ReadFile(at("runtimes.yaml")); err != nil || string(text) != "edited" {
		t.Errorf("a skipped manifest was overwritten: %q, %v", text, err)
	}
	if _, err := os.Stat(at("metrics-server.yaml")); err == nil {
		t.Error("the manifest of a disabled component was not removed")
	}
	if !isPackaged("coredns.yaml") || isPackaged("my.yaml") || isPackaged("apps/coredns.yaml") {
		t.Error("isPackaged")
	}
}

func TestExpandRejectsUnknownVariables(t *testing.T) {
	t.Parallel()
	if got, err := expand("a ${A} $B ${c}", map[string]string{"A": "1"}); err != nil || got != "a 1 $B ${c}" {
		t.Errorf("%q, %v", got, err)
	}
	if _, err := expand("${A} ${B}", map[string]string{"A": "1"}); err == nil || !strings.Contains(err.Error(), "B") {
		t.Errorf("%v", err)
	}
}
