package guide

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// The AWS CLI takes each tag as one argument, with commas between its fields.
func TestExampleSetsTagsThatAutoscalerSearches(t *testing.T) {
	const examples = "../../examples/autoscaling/"
	bin := t.TempDir()
	if err := os.WriteFile(filepath.Join(bin, "aws"), []byte("#!/bin/sh\nprintf '%s\\n' \"$@\"\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	script := exec.CommandContext(t.Context(), examples+"tag-group.sh", "workers", "my-cluster")
	script.Env = []string{"PATH=" + bin}
	out, err := script.CombinedOutput()
	const enabled, cluster = "k8s.io/cluster-autoscaler/enabled", "k8s.io/cluster-autoscaler/my-cluster"
	const tag = "ResourceType=auto-scaling-group,ResourceId=workers,PropagateAtLaunch=false,Key="
	want := "autoscaling\ncreate-or-update-tags\n--tags\n" + tag + enabled + ",Value=true\n" + tag + cluster + ",Value=owned\n"
	if err != nil || string(out) != want {
		t.Errorf("aws got the arguments\n%s%v\nwant\n%s", out, err, want)
	}
	manifest, err := os.ReadFile(examples + "cluster-autoscaler.yaml")
	if err != nil || !strings.Contains(string(manifest), "=asg:tag="+enabled+","+cluster+"\n") {
		t.Errorf("the autoscaler does not search for these tags: %v", err)
	}
}
