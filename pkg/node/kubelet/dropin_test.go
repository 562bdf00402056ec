package kubelet

import (
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	utilfeature "k8s.io/apiserver/pkg/util/feature"
	kubeletv1beta1 "k8s.io/kubelet/config/v1beta1"
	"k8s.io/kubernetes/cmd/kubelet/app/options"

	"github.com/kelp-project/kelp/pkg/internal/arguments"
	"github.com/kelp-project/kelp/tests/guide"
)

const head = "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n"

// The guide's configuration is rejected line by line for what kelp sets, unknown fields, a removed
// feature gate and missing cgroups. All other settings must be in effect.
func TestGuideConfiguration(t *testing.T) {
	t.Parallel()
	in := inputs()
	in.CgroupDriver = "systemd" // as the guide's containerd has it
	block := guide.Block("kubelet.yaml")
	_, err := Merge(Configuration(single(), in), []DropIn{{Path: "guide.conf", Data: []byte(block)}})
	want := `guide.conf:21: metricsBindAddress is a field of kube-proxy; the kubelet serves metrics on its own port
guide.conf:7: authentication.x509.clientCAFile is set by kelp; kelp issues the certificates: see kelp certificate
guide.conf:22: tlsCertFile is set by kelp; kelp issues the certificates: see kelp certificate
guide.conf:23: tlsPrivateKeyFile is set by kelp; kelp issues the certificates: see kelp certificate
guide.conf:10: containerRuntimeEndpoint is set by kelp; for a runtime of the host, set containerd.endpoint and containerd.imageEndpoint
guide.conf:18: logging is set by kelp; set log.level and log.format
guide.conf:16: feature gate PodSecurity was removed in v1.28: pod security admission is always on
guide.conf:11: enforceNodeAllocatable: kube-reserved requires kubeReservedCgroup, the cgroup to limit; pods cannot use the reserved resources without it, too
guide.conf:11: enforceNodeAllocatable: system-reserved requires systemReservedCgroup, the cgroup to limit; pods cannot use the reserved resources without it, too`
	if err == nil || err.Error() != want {
		t.Fatalf("got\n%v\nwant\n%s", err, want)
	}
	rest := guide.Without(block, "metricsBindAddress", "x509:", "clientCAFile", "tlsCertFile", "tlsPrivateKeyFile", "containerRuntimeEndpoint",
		"logging:", "format: json", "verbosity: 2", "PodSecurity", "- kube-reserved", "- system-reserved")
	server, merged, err := Server(single(), in, []DropIn{{Path: "guide.conf", Data: []byte(rest)}})
	if err != nil {
		t.Fatal(err)
	}
	if merged.TLSCertFile != in.Serving.Cert || merged.Authentication.X509.ClientCAFile != in.ClientCA {
		t.Errorf("the certificates are not kelp's: %+v", merged)
	}
	for what, as := range map[string]bool{
		"the webhooks' caches": server.Authentication.Webhook.CacheTTL.Minutes() == 2 && server.Authorization.Webhook.CacheUnauthorizedTTL.Seconds() == 30,
		"the cluster's DNS":    slices.Equal(server.ClusterDNS, []string{"10.96.0.10"}),
		"reservations":         server.KubeReserved["memory"] == "128Mi" && server.SystemReserved["ephemeral-storage"] == "1Gi" && slices.Equal(server.EnforceNodeAllocatable, []string{"pods"}),
		"evictions":            server.EvictionHard["nodefs.available"] == "10%" && server.EvictionSoftGracePeriod["memory.available"] == "1m30s" && server.EvictionMaxPodGracePeriod == 90,
		"images":               server.ImageMinimumGCAge.Minutes() == 2 && server.ImageGCHighThresholdPercent == 85 && server.ImageGCLowThresholdPercent == 80,
		"a feature gate":       server.FeatureGates["RotateKubeletServerCertificate"],
		"cipher suites":        len(server.TLSCipherSuites) == 2,
		"volume plugins":       server.VolumePluginDir == "/usr/libexec/kubernetes/kubelet-plugins/volume/exec/",
		"status":               server.NodeStatusUpdateFrequency.Seconds() == 10 && server.NodeStatusReportFrequency.Minutes() == 5,
		"shutdown":             server.ShutdownGracePeriod.Seconds() == 30 && server.ShutdownGracePeriodCriticalPods.Seconds() == 10,
		"cgroups":              server.CgroupDriver == "systemd" && server.CgroupRoot == "/" && server.CgroupsPerQOS,
	} {
		if !as {
			t.Errorf("the guide's settings of %s are not in effect: %+v", what, server.KubeletConfiguration)
		}
	}
}

// The guide's command line is for a kubelet that requests its certificate.
func TestGuideBootstrap(t *testing.T) {
	t.Parallel()
	cfg := single()
	cfg.Args.Kubelet = guide.Command("kubelet")[1:]
	_, err := Args(cfg, inputs())
	want := `kubelet argument "--bootstrap-kubeconfig=/etc/kubernetes/bootstrap-kubelet.conf": bootstrap-kubeconfig is not supported by kelp: kelp issues the certificate before the kubelet starts
kubelet argument "--config=/var/lib/kubelet/config.yaml": config is set by kelp; add a drop-in to kubelet.configDir instead
kubelet argument "--kubeconfig=/etc/kubernetes/kubelet.conf": kubeconfig is set by kelp; it contains the node's certificate`
	if err == nil || err.Error() != want {
		t.Errorf("got\n%v\nwant\n%s", err, want)
	}
}

func TestInvalidDropInsAreRejected(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ text, want string }{
		"a typo":          {head + "maxpods: 3\n", `x.conf:3: KubeletConfiguration has no field "maxpods"; did you mean maxPods?`},
		"a nested one":    {head + "authentication:\n  anonymous:\n    enable: true\n", `x.conf:5: KubeletConfiguration has no field "authentication.anonymous.enable"`},
		"a removed one":   {head + "podInfraContainerImage: x\n", "x.conf:3: podInfraContainerImage was removed; the pause image is embedded"},
		"a renewal":       {head + "rotateCertificates: true\n", "x.conf:3: rotateCertificates is set by kelp; kelp renews the certificates"},
		"another driver":  {head + "cgroupDriver: cgroupfs\n", "x.conf:3: cgroupDriver is set by kelp; set SystemdCgroup"},
		"another kind":    {"apiVersion: v1\nkind: Pod\n", "x.conf:1: apiVersion and kind must be kubelet.config.k8s.io/v1beta1 and KubeletConfiguration"},
		"an unknown gate": {head + "featureGates:\n  NoSuchGate: true\n", "x.conf:4: unknown feature gate NoSuchGate"},
		"a wrong type":    {head + "maxPods: many\n", "x.conf:3: maxPods: got string, want int32"},
		"a duplicate key": {head + "maxPods: 1\nmaxPods: 2\n", "x.conf:4: "},
	} {
		_, err := Merge(Configuration(single(), inputs()), []DropIn{{Path: "x.conf", Data: []byte(c.text)}})
		if err == nil || !strings.HasPrefix(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %s", name, err, c.want)
		}
	}
}

func TestReadDropIns(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for _, name := range []string{"20-b.conf", "10-a.conf", "notes.txt", "30/c.conf"} {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(name), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	found, err := ReadDropIns(dir)
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, d := range found {
		names = append(names, string(d.Data))
	}
	if diff := cmp.Diff([]string{"10-a.conf", "20-b.conf", "30/c.conf"}, names); diff != "" {
		t.Error(diff)
	}
	if none, err := ReadDropIns(filepath.Join(dir, "absent")); err != nil || len(none) != 0 {
		t.Errorf("a directory that does not exist: %v, %v", none, err)
	}
}

func TestGracefulShutdownNeedsLogind(t *testing.T) {
	t.Parallel()
	const byPriority = head + "shutdownGracePeriodByPodPriority:\n- {priority: 0, shutdownGracePeriodSeconds: 20}\n"
	for text, needed := range map[string]bool{head: false, head + "shutdownGracePeriod: 30s\nshutdownGracePeriodCriticalPods: 10s\n": true, byPriority: true} {
		server, _, err := Server(single(), inputs(), []DropIn{{Path: "x.conf", Data: []byte(text)}})
		if err != nil {
			t.Fatal(err)
		}
		err = checkLogind(server, func(path string) bool { return path != "/run/dbus/system_bus_socket" })
		if (err != nil) != needed || needed && !strings.Contains(err.Error(), "/run/dbus/system_bus_socket") {
			t.Errorf("%s: without D-Bus: %v", text, err)
		}
		if err := checkLogind(server, func(string) bool { return true }); err != nil {
			t.Errorf("%s: %v", text, err)
		}
	}
}

// A name that upstream has again would be rejected without need.
func TestRemovedNamesDoNotExist(t *testing.T) {
	t.Parallel()
	fields := reflect.TypeFor[kubeletv1beta1.KubeletConfiguration]()
	for i := range fields.NumField() {
		name, _, _ := strings.Cut(fields.Field(i).Tag.Get("json"), ",")
		if what, removed := removedFields[name]; removed {
			t.Errorf("the kubelet has the field %s, but removedFields says that it %s", name, what)
		}
	}
	flags := flagSet(options.NewKubeletFlags(), nil)
	for name, r := range removedFlags {
		if flags.Lookup(name) != nil {
			t.Errorf("the kubelet has the flag %s, but removedFlags says that it was removed in %s", name, r.release)
		}
	}
	for gate := range utilfeature.DefaultMutableFeatureGate.GetAll() {
		if err := arguments.RemovedGate(string(gate)); err != nil {
			t.Errorf("feature gate %s exists, but: %v", gate, err)
		}
	}
	for _, f := range ownedFields {
		if step, _, _ := strings.Cut(f.field, "."); !slices.ContainsFunc(reflect.VisibleFields(fields), func(x reflect.StructField) bool {
			name, _, _ := strings.Cut(x.Tag.Get("json"), ",")
			return name == step
		}) {
			t.Errorf("the kubelet has no field %s, which is in ownedFields", f.field)
		}
	}
}
