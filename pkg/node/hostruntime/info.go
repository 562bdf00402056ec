package hostruntime

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	cri "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/node/links"
)

// Names that runtimes report.
const (
	Containerd = "containerd"
	CRIO       = "cri-o"
)

// Info is what a runtime reports about itself.
type Info struct {
	Name, Version string
	CgroupDriver  string // systemd or cgroupfs
	settings      settings
}

// settings is a part of the configuration in containerd's verbose status. It is empty for CRI-O.
type settings struct {
	CNI struct {
		BinDir  string
		BinDirs []string
		ConfDir string
	}
	Containerd struct {
		DefaultRuntimeName string
		Runtimes           map[string]struct{ Options struct{ SystemdCgroup bool } }
	}
}

// Inspect describes the runtime of containerd.endpoint. It returns an error if pods cannot run in it.
func Inspect(ctx context.Context, cfg config.Config) (Info, error) {
	info, err := ask(ctx, cfg.Containerd.Socket())
	switch code := status.Code(err); {
	case code == codes.Unimplemented:
		err = fmt.Errorf("it does not serve the CRI: remove cri from disabled_plugins in its configuration, and read its log (%w)", err)
	case code == codes.Unavailable:
		err = fmt.Errorf("it does not respond: start it, or correct containerd.endpoint (%s)", status.Convert(err).Message())
	case err == nil && cfg.Network.Backend != config.BackendNone:
		err = info.settings.checkCNI(cfg.Paths())
	}
	if err != nil {
		return info, fmt.Errorf("container runtime at %s: %w", cfg.Containerd.Socket(), err)
	}
	return info, nil
}

func ask(ctx context.Context, socket string) (Info, error) {
	conn, err := grpc.NewClient("unix://"+socket, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return Info{}, err
	}
	defer conn.Close()
	runtime := cri.NewRuntimeServiceClient(conn)
	version, err := runtime.Version(ctx, &cri.VersionRequest{})
	if err != nil {
		return Info{}, err
	}
	info := Info{Name: version.RuntimeName, Version: version.RuntimeVersion, CgroupDriver: "cgroupfs"}
	state, err := runtime.Status(ctx, &cri.StatusRequest{Verbose: true})
	if err != nil {
		return info, err
	}
	for _, c := range state.GetStatus().GetConditions() {
		if c.Type == cri.RuntimeReady && !c.Status {
			return info, fmt.Errorf("it is not ready: %s %s", c.Reason, c.Message)
		}
	}
	_ = json.Unmarshal([]byte(state.Info["config"]), &info.settings) // the CRI does not define it
	conf, err := runtime.RuntimeConfig(ctx, &cri.RuntimeConfigRequest{})
	if err != nil && status.Code(err) != codes.Unimplemented {
		return info, err
	}
	if info.settings.usesSystemd(conf.GetLinux()) {
		info.CgroupDriver = "systemd"
	}
	return info, nil
}

// usesSystemd reports whether the cgroup driver is systemd. Reported is nil before containerd 2.0.
func (s settings) usesSystemd(reported *cri.LinuxRuntimeConfiguration) bool {
	if reported != nil {
		return reported.CgroupDriver == cri.CgroupDriver_SYSTEMD
	}
	return s.Containerd.Runtimes[s.Containerd.DefaultRuntimeName].Options.SystemdCgroup
}

// checkCNI returns an error if the runtime would not find kelp's network.
func (s settings) checkCNI(p config.Paths) error {
	if s.CNI.ConfDir == "" {
		return nil
	}
	if dir := filepath.Clean(s.CNI.ConfDir); dir != links.CNIConf && dir != p.CNIConf {
		return fmt.Errorf("it reads networks from %s: set cni.conf_dir to %s in its configuration", dir, links.CNIConf)
	}
	dirs, key := s.CNI.BinDirs, "cni.bin_dirs"
	if s.CNI.BinDir != "" {
		dirs, key = []string{s.CNI.BinDir}, "cni.bin_dir"
	}
	hasPlugins := func(dir string) bool { return slices.Contains([]string{links.CNIBin, p.CNIBin}, filepath.Clean(dir)) }
	if !slices.ContainsFunc(dirs, hasPlugins) {
		return fmt.Errorf("it looks for CNI plugins in %s: set %s to %s in its configuration", strings.Join(dirs, ", "), key, links.CNIBin)
	}
	return nil
}
