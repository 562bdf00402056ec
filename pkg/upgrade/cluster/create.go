package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/restartreport"
	nodelabels "github.com/kelp-project/kelp/pkg/node/labels"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/upgrade/machine"
	"github.com/kelp-project/kelp/pkg/version"
)

// Request contains the options of kelp upgrade --cluster.
type Request struct {
	machine.Request
	Cordon, Drain     bool
	CheckApplications bool
}

// Create checks the program and creates an Upgrade for it. If the program is a file, this server
// stores it and provides it to the other nodes.
func Create(ctx context.Context, u *machine.Upgrade, r Request) (apis.Upgrade, error) {
	if u.Running.Role != "server" {
		return apis.Upgrade{}, hint.New("this is an agent", "run kelp upgrade --cluster on a server")
	}
	cfg := u.Config
	c, err := connect(pki.KubeconfigOf(cfg.Paths(), pki.Kelp))
	if err != nil {
		return apis.Upgrade{}, err
	}
	if _, err := listFinished(ctx, c); err != nil {
		return apis.Upgrade{}, err
	}
	spec, err := newSpec(ctx, u, r)
	if err != nil {
		return apis.Upgrade{}, err
	}
	return create(ctx, c, namePrefix(spec.Version), spec)
}

// listFinished returns all Upgrades, or an error if an upgrade, a restart or a reboot is in progress.
func listFinished(ctx context.Context, c clients) ([]apis.Upgrade, error) {
	all, _, err := list(ctx, c.Dynamic)
	u, found := activeUpgrade(all)
	if !found {
		return all, err
	}
	what := fmt.Sprintf("upgrade %s to kelp %s", u.Name, u.Spec.Version)
	if u.Spec.Action != "" {
		what = "a " + noun(u.Spec) + " of nodes"
	}
	return nil, fmt.Errorf("%s is in progress: see kelp kubectl get upgrade %s, or cancel it with kelp kubectl delete upgrade %s", what, u.Name, u.Name)
}

// create creates an Upgrade whose name starts with prefix.
func create(ctx context.Context, c clients, prefix string, spec apis.UpgradeSpec) (apis.Upgrade, error) {
	created := apis.Upgrade{ObjectMeta: metav1.ObjectMeta{GenerateName: prefix}, Spec: spec}
	o, err := apis.Encode(apis.UpgradeKind, created)
	if err != nil {
		return apis.Upgrade{}, err
	}
	if spec.Gated() {
		if err := checkServersHaveGate(ctx, c); err != nil {
			return apis.Upgrade{}, err
		}
	}
	if o, err = c.Dynamic.Resource(apis.Upgrades).Create(ctx, o, metav1.CreateOptions{FieldManager: "kelp"}); err != nil {
		return apis.Upgrade{}, fmt.Errorf("create upgrade: %w", err)
	}
	return apis.Decode[apis.Upgrade](o)
}

// checkServersHaveGate returns an error if a server that can become the leader would ignore the gate.
func checkServersHaveGate(ctx context.Context, c clients) error {
	servers, err := c.Kube.CoreV1().Nodes().List(ctx, metav1.ListOptions{LabelSelector: nodelabels.ControlPlane})
	if err != nil {
		return fmt.Errorf("list nodes: %w", err)
	}
	for i := range servers.Items {
		n := &servers.Items[i]
		if report, _ := restartreport.Of(n); report.Line == "" && n.Status.NodeInfo.KubeletVersion != version.Version {
			return hint.New("the version of kelp on "+n.Name+" cannot check applications", "upgrade all servers without --check-applications first")
		}
	}
	return nil
}

// newSpec downloads and checks the program, and returns the spec with its checksums, so that all
// nodes install the same program.
func newSpec(ctx context.Context, u *machine.Upgrade, r Request) (apis.UpgradeSpec, error) {
	dir := u.Config.Paths().Programs
	if err := atomicfile.MkdirAll(dir, 0o700); err != nil {
		return apis.UpgradeSpec{}, fmt.Errorf("create program directory: %w", err)
	}
	staged := filepath.Join(dir, "new")
	defer os.Remove(staged)
	p, err := u.Stage(ctx, r.Request, staged)
	var same *machine.AlreadyRunningError
	if err != nil && !errors.As(err, &same) { // other nodes may have another version
		return apis.UpgradeSpec{}, err
	}
	spec := apis.UpgradeSpec{Version: p.Kelp, URL: r.Source, SHA256: p.SHA256, Cordon: r.Cordon || r.Drain, Drain: r.Drain, Timeout: r.Timeout.String()}
	spec.CheckApplications = r.CheckApplications
	if strings.Contains(r.Source, "://") {
		if !p.Named { // a directory with one program for each architecture
			spec.SHA256 = ""
			spec.Checksums, err = u.Checksums(ctx, r.Request, p.SHA256)
			return spec, err
		}
		return spec, nil
	}
	address := registry.APIAddress(u.Config)
	if address == "" {
		return apis.UpgradeSpec{}, errors.New("the address of this server is unknown: set api.advertiseAddress")
	}
	if err := errors.Join(os.Rename(staged, programPath(u.Config, p.SHA256)), atomicfile.SyncDir(dir)); err != nil {
		return apis.UpgradeSpec{}, fmt.Errorf("store program: %w", err)
	}
	spec.URL = "https://" + address + programsPath + p.SHA256
	return spec, nil
}

// namePrefix returns the prefix of the name of an Upgrade.
func namePrefix(version string) string {
	safe := func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= '0' && r <= '9' || r == '.' {
			return r
		}
		return '-'
	}
	return "to-" + strings.Trim(strings.Map(safe, strings.ToLower(version)), "-.") + "-"
}
