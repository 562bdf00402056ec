package shim

import (
	"testing"

	"github.com/opencontainers/runtime-spec/specs-go"
)

func TestContainersThatNeedRunc(t *testing.T) {
	t.Parallel()
	type namespaces = []specs.LinuxNamespace
	own := specs.LinuxNamespace{Type: specs.PIDNamespace}
	users := specs.LinuxNamespace{Type: specs.UserNamespace, Path: "/proc/7/ns/user"}
	for name, c := range map[string]struct {
		process    specs.Process
		namespaces namespaces
		want       bool
	}{
		"usual":                 {specs.Process{ApparmorProfile: "default"}, namespaces{own}, false},
		"restricted":            {specs.Process{ApparmorProfile: "default", NoNewPrivileges: true}, namespaces{own}, true},
		"user namespace":        {specs.Process{}, namespaces{own, users}, true},
		"without AppArmor":      {specs.Process{NoNewPrivileges: true}, namespaces{own}, false},
		"hostPID":               {specs.Process{}, nil, true},
		"shareProcessNamespace": {specs.Process{}, namespaces{{Type: specs.PIDNamespace, Path: "/proc/7/ns/pid"}}, true},
	} {
		if got := needsRunc(specs.Spec{Process: &c.process, Linux: &specs.Linux{Namespaces: c.namespaces}}); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
