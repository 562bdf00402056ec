package cli

import (
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/internal/hint"
)

func TestFlagsCanFollowArguments(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"kelp":                       "kelp",
		"kelp status --wait":         "kelp status --wait",
		"kelp args kubelet -o flags": "kelp args -o flags kubelet",
		"kelp args --node-name a kubelet -o=json":  "kelp args --node-name a -o=json kubelet",
		"kelp config --debug show -o yaml":         "kelp config --debug show -o yaml",
		"kelp upgrade ./kelp --drain --timeout 5m": "kelp upgrade --drain --timeout 5m ./kelp",
		"kelp snapshot delete a b --config c -- -": "kelp snapshot delete --config c -- a b -",
		"kelp kubectl get pods -A":                 "kelp kubectl get pods -A",
		"kelp -- status -x":                        "kelp -- status -x",
	} {
		if got := strings.Join(flagsFirst(App(), strings.Fields(line)), " "); got != want {
			t.Errorf("%s: got %s, want %s", line, got, want)
		}
	}
}

func TestMistypedCommandsFail(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"stats":                "did you mean kelp status?",
		"token lsit":           "did you mean kelp token list?",
		"server laeve":         "did you mean kelp server leave?",
		"config shwo":          "did you mean kelp config show?",
		"help tokn":            "did you mean kelp token?",
		"token help creat":     "did you mean kelp token create?",
		"help snapshot restor": "did you mean kelp snapshot restore?",
		"status now":           "kelp status --help",
		"token list all":       "kelp token list --help",
		"version json":         "kelp version --help",
	} {
		_, err := run(t, strings.Fields(line)...)
		if err == nil || exitStatus(err) != 1 || hint.Of(err) != want {
			t.Errorf("kelp %s: %v, hint %q, want %q", line, err, hint.Of(err), want)
		}
	}
}
