package kubelet

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"google.golang.org/grpc"
	cri "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
)

func writeInput(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// withCoreDNS is a runtime with one container, which has this termination log.
type withCoreDNS struct {
	cri.RuntimeServiceClient
	log string
}

func (withCoreDNS) ListContainers(context.Context, *cri.ListContainersRequest, ...grpc.CallOption) (*cri.ListContainersResponse, error) {
	return &cri.ListContainersResponse{Containers: []*cri.Container{{Id: "1"}}}, nil
}

func (r withCoreDNS) ContainerStatus(context.Context, *cri.ContainerStatusRequest, ...grpc.CallOption) (*cri.ContainerStatusResponse, error) {
	mounts := []*cri.Mount{{ContainerPath: "/etc/hosts", HostPath: "/absent"}, {ContainerPath: "/dev/termination-log", HostPath: r.log}}
	return &cri.ContainerStatusResponse{Status: &cri.ContainerStatus{Mounts: mounts}}, nil
}

func TestNotesOfCoreDNSBecomeProblems(t *testing.T) {
	t.Parallel()
	runtime := withCoreDNS{log: filepath.Join(t.TempDir(), "log")}
	writeInput(t, runtime.log, `{"key":"a.override","rejected":true,"reason":"plugin/hosts: only once\u001b"}`+"\n"+`{"key":"b","reason":"unused"}`+"\n")
	problems, err := problemsOfCoreDNS(t.Context(), runtime)
	if err != nil || len(problems) != 2 {
		t.Fatalf("got %v and %v", problems, err)
	}
	rejected := health.From(problems[0], "")
	const want = "CoreDNS rejects the key a.override of the ConfigMap kube-system/coredns-custom: plugin/hosts: only once"
	if rejected.Code != health.InputRejected || !strings.HasPrefix(rejected.Cause, want) || strings.Contains(rejected.Cause, "\x1b") {
		t.Errorf("got %s: %q", rejected.Code, rejected.Cause)
	}
	if got := health.From(problems[1], "").Code; got != health.InputIgnored {
		t.Errorf("a key without effect has the code %s", got)
	}
}

func TestSkippedStaticPodsAreNamed(t *testing.T) {
	t.Parallel()
	const pod = "apiVersion: v1\nkind: Pod\nmetadata: {name: web}\nspec: {containers: [{name: c, %s}]}\n"
	for text, want := range map[string]string{
		fmt.Sprintf(pod, "image: i"):                                    "<nil>",
		fmt.Sprintf(pod, "imag: i"):                                     "spec.containers[0].image: Required value",
		fmt.Sprintf(pod, "image: i, envFrom: [{secretRef: {name: s}}]"): "cannot refer to secrets",
		"apiVersion: v1\nkind: Secret\nstringData: {a: hunter2}\n":      "not a Pod",
		"password: hunter2\n":                                           "lacks apiVersion or kind",
	} {
		dir := t.TempDir()
		writeInput(t, filepath.Join(dir, "web.yaml"), text)
		got := fmt.Sprint(checkStaticPods(dir, "node-1"))
		if !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
}

func TestChangedDropInsAreReported(t *testing.T) {
	t.Parallel()
	cfg := single()
	cfg.Kubelet.ConfigDir = t.TempDir()
	k := New(cfg, inputs())
	k.dropIns = []DropIn{{Path: filepath.Join(cfg.Kubelet.ConfigDir, "a.conf"), Data: []byte(head + "maxPods: 50\n")}}
	for text, want := range map[string]string{"maxPods: 50 # fewer\n": "<nil>", "maxPods: 60\n": "only when it starts", "maxPod: 60\n": "<nil>"} {
		writeInput(t, k.dropIns[0].Path, head+text)
		if got := fmt.Sprint(k.pendingDropIns()); !strings.Contains(got, want) {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
}

func TestSettingsWithWhichPodsCannotStart(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ kubelet, mask, want string }{
		{"max-pods=253", "24", "<nil>"},
		{"max-pods=254", "24", "a node has 253 addresses"},
		{"max-pods=300", "23", "<nil>"},
		{"resolv-conf=/absent", "24", "resolv-conf of the kubelet: stat /absent"},
		{"resolv-conf=" + os.DevNull, "26", "<nil>"},
	} {
		cfg := single()
		cfg.Kubelet.ConfigDir = ""
		cfg.Network.Backend = config.BackendVXLAN
		cfg.Network.ClusterCIDRs = []netip.Prefix{netip.MustParsePrefix("10.42.0.0/16")}
		cfg.Args.Kubelet = []string{c.kubelet}
		cfg.Args.ControllerManager = []string{"node-cidr-mask-size-ipv4=" + c.mask}
		if got := fmt.Sprint(New(cfg, inputs()).CheckPods()); !strings.Contains(got, c.want) {
			t.Errorf("%s in a /%s: got %s, want %s", c.kubelet, c.mask, got, c.want)
		}
	}
}
