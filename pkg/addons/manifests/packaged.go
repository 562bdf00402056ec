package manifests

import (
	"fmt"
	"io/fs"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/kelp-project/kelp/manifests"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/node/images"
	"github.com/kelp-project/kelp/pkg/node/images/imageref"
	"github.com/kelp-project/kelp/pkg/pki"
)

// variables returns the values for ${NAME} in packaged manifests.
func variables(cfg config.Config) (map[string]string, error) {
	kubeletCA, err := os.ReadFile(pki.CAFiles(cfg.Paths(), pki.KubeletCA).Cert)
	if err != nil {
		return nil, fmt.Errorf("read kubelet CA: %w", err)
	}
	dns := make([]string, len(cfg.Network.ClusterDNS))
	for i, a := range cfg.Network.ClusterDNS {
		dns[i] = fmt.Sprintf("%q", a.String())
	}
	first, policy := netip.Addr{}, "SingleStack"
	if len(cfg.Network.ClusterDNS) > 0 {
		first = cfg.Network.ClusterDNS[0]
	}
	if len(dns) > 1 {
		policy = "RequireDualStack"
	}
	return map[string]string{
		"CLUSTER_DNS":      fmt.Sprintf("%q", first.String()),
		"CLUSTER_DNS_LIST": "[" + strings.Join(dns, ", ") + "]",
		"CLUSTER_DOMAIN":   cfg.Network.ClusterDomain,
		"IP_FAMILY_POLICY": policy,
		"GATEWAY_ARGS":     gatewayArguments(cfg),
		"IMAGE_GATEWAY":    images.Gateway,
		"IMAGE_COREDNS":    imageref.CoreDNS,
		"KUBELET_CA":       fmt.Sprintf("%q", kubeletCA),
	}, nil
}

// gatewayArguments returns the arguments of the gateway pods as a YAML list.
func gatewayArguments(cfg config.Config) string {
	var args []string
	if cfg.Failover.Disable {
		args = append(args, `"--disable-probes"`)
	}
	if cfg.Gateway.AccessLog {
		args = append(args, `"--access-log"`)
	}
	for _, p := range cfg.Gateway.TrustedProxies {
		args = append(args, fmt.Sprintf("%q", "--trusted-proxies="+p.String()))
	}
	for _, p := range cfg.Gateway.ProxyProtocol {
		args = append(args, fmt.Sprintf("%q", "--proxy-protocol="+p.String()))
	}
	for _, p := range slices.Concat(cfg.Network.ClusterCIDRs, cfg.Network.ServiceCIDRs) {
		args = append(args, fmt.Sprintf("%q", "--cluster-networks="+p.String()))
	}
	return "[" + strings.Join(args, ", ") + "]"
}

var variable = regexp.MustCompile(`\$\{([A-Z_]+)\}`)

// expand replaces the variables in a packaged manifest.
func expand(text string, values map[string]string) (string, error) {
	var unknown []string
	text = variable.ReplaceAllStringFunc(text, func(m string) string {
		name := m[2 : len(m)-1]
		value, ok := values[name]
		if !ok {
			unknown = append(unknown, name)
		}
		return value
	})
	if len(unknown) > 0 {
		return "", fmt.Errorf("unknown variables %s", strings.Join(unknown, ", "))
	}
	return text, nil
}

// packaged is the source of the manifests of enabled packaged components.
type packaged struct {
	mu      sync.Mutex
	cfg     config.Config
	patches map[string]string // by manifest, from the ConfigMap patchesName
	written bool              // the manifests directory is up to date with cfg and patches
	// holdsGateway keeps the old pods of the gateway until the gate of an upgrade has tried the new gateway.
	holdsGateway bool
}

func (p *packaged) setConfig(cfg config.Config) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.cfg, p.written = cfg, false
}

// setPatches replaces the patches, and reports whether they differ from the last ones.
func (p *packaged) setPatches(patches map[string]string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if maps.Equal(p.patches, patches) {
		return false
	}
	p.patches, p.written = patches, false
	return true
}

// read returns the manifests from the binary, and writes copies to the manifests directory. Changes
// of the copies have no effect.
func (p *packaged) read() ([]File, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	files, err := render(p.cfg)
	for i, f := range files {
		if p.holdsGateway {
			f = withoutRollout(f)
			files[i] = f
		}
		if changes := p.patches[f.Path]; changes != "" && !f.Skipped {
			files[i] = patched(f, changes)
		}
	}
	// Only the copies can show that the directory is emptied once more.
	if err == nil && (!p.written || len(copiesIn(p.cfg.Paths().Manifests)) == 0) {
		err = writePackaged(p.cfg.Paths().Manifests, files)
		p.written = err == nil
	}
	return files, err
}

func (p *packaged) reread() ([]File, error) { return p.read() }

// applied returns true for all manifests of this version: a missing one was disabled. Those of
// other versions are left alone.
func (p *packaged) applied(file string) bool { return isPackaged(file) }

func (p *packaged) setApplied([]string) error { return nil }

// render returns the packaged manifests with the values of this cluster.
func render(cfg config.Config) ([]File, error) {
	values, err := variables(cfg)
	if err != nil {
		return nil, err
	}
	entries, err := fs.ReadDir(manifests.FS, ".")
	if err != nil {
		return nil, fmt.Errorf("list packaged manifests: %w", err)
	}
	var files []File
	for _, e := range entries {
		if cfg.Disabled(strings.TrimSuffix(e.Name(), ".yaml")) {
			continue
		}
		if skipped(cfg.Paths().Manifests, e.Name()) {
			files = append(files, File{Path: e.Name(), Skipped: true})
			continue
		}
		text, err := fs.ReadFile(manifests.FS, e.Name())
		if err != nil {
			return nil, fmt.Errorf("read packaged manifest: %w", err)
		}
		expanded, err := expand(string(text), values)
		if err != nil {
			return nil, fmt.Errorf("render packaged manifest %s: %w", e.Name(), err)
		}
		files = append(files, newFile(e.Name(), []byte(expanded)))
	}
	return files, nil
}

// skipped reports whether a manifest has a .skip file in the directory.
func skipped(dir, file string) bool {
	_, err := os.Lstat(filepath.Join(dir, file+skipSuffix))
	return err == nil
}

// writePackaged writes the packaged manifests to the directory and removes disabled ones.
func writePackaged(dir string, files []File) error {
	entries, err := fs.ReadDir(manifests.FS, ".")
	if err != nil {
		return fmt.Errorf("list packaged manifests: %w", err)
	}
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		i := slices.IndexFunc(files, func(f File) bool { return f.Path == e.Name() })
		disabled := i < 0
		if skipped(dir, e.Name()) {
			continue // the file belongs to the user
		}
		if !disabled && files[i].Data == nil {
			continue // it was skipped a moment ago, or its patch is invalid
		}
		var manifest []byte
		if !disabled {
			manifest = files[i].Data
		}
		if err := keepFileOfUser(dir, e.Name(), manifest); err != nil {
			return err
		}
		if disabled {
			err = atomicfile.Remove(path)
		} else {
			_, err = atomicfile.WriteIfChanged(path, copyOf(manifest), 0o600)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// isPackaged reports whether a file in the manifests directory is a packaged manifest.
func isPackaged(path string) bool {
	_, err := fs.Stat(manifests.FS, path)
	return err == nil
}
