package backup

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/config/inputs"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// The names of a server's files in a snapshot, below the name of the server.
const (
	SettingsFile = "settings.yaml" // its last valid configuration, with flags and variables
	ManifestsDir = "manifests"
	ChartsDir    = "charts"
	HostDir      = "host" // the configuration files and those that they refer to, by absolute path
)

// references finds files. It reads them below root.
type references struct {
	root  string
	found []string
}

// ReferencedFiles returns the absolute paths of the files that a configuration refers to, also through
// other files, and that exist below root. Tokens and the certificates of an external datastore are not
// among them: no restore uses these.
func ReferencedFiles(cfg config.Config, root string) []string {
	r := &references{root: root}
	for _, file := range []string{cfg.Containerd.Registries, cfg.S3.CredentialsFile, cfg.S3.CAFile, cfg.Gateway.ACME.CAFile} {
		r.add(file)
	}
	for _, dropIns := range [][2]string{{cfg.Kubelet.ConfigDir, ".conf"}, {cfg.Containerd.ConfigDir, ".toml"}} {
		entries, _ := os.ReadDir(filepath.Join(root, dropIns[0])) // the directory is optional
		for _, e := range entries {
			if filepath.Ext(e.Name()) == dropIns[1] {
				r.add(filepath.Join(dropIns[0], e.Name()))
			}
		}
	}
	for _, list := range ArgumentLists(&cfg) {
		for _, argument := range *list {
			name, value, _ := strings.Cut(argument, "=")
			r.addIfInput(name, value)
		}
	}
	return r.found
}

// ArgumentLists returns the arguments of all components, by the path of their setting.
func ArgumentLists(cfg *config.Config) map[string]*[]string {
	a := &cfg.Args
	return map[string]*[]string{
		"args.apiserver": &a.APIServer, "args.controllerManager": &a.ControllerManager, "args.scheduler": &a.Scheduler,
		"args.kubelet": &a.Kubelet, "args.proxy": &a.Proxy, "args.etcd": &a.Etcd,
	}
}

func (r *references) addIfInput(name, value string) {
	if inputs.NamesFile(name) {
		r.add(value)
	}
}

func (r *references) add(file string) {
	file = filepath.Clean(file)
	if !filepath.IsAbs(file) || slices.Contains(r.found, file) || inputs.IsVolatile(file) {
		return
	}
	if info, err := os.Stat(filepath.Join(r.root, file)); err != nil || !info.Mode().IsRegular() {
		return
	}
	r.found = append(r.found, file)
	content, _ := ReadRegular(filepath.Join(r.root, file), config.MaxFileSize) // a larger one is no configuration
	for decoder := yaml.NewDecoder(bytes.NewReader(content)); ; {
		var document yaml.Node
		if decoder.Decode(&document) != nil {
			return
		}
		r.search(&document, filepath.Dir(file))
	}
}

// search adds the files that a document in a directory names. In kubeconfigs and admission configurations, a
// relative path starts there.
func (r *references) search(n *yaml.Node, dir string) {
	for i, child := range n.Content {
		if n.Kind == yaml.MappingNode && i%2 == 1 && child.Kind == yaml.ScalarNode {
			file := child.Value
			if !filepath.IsAbs(file) {
				file = filepath.Join(dir, file)
			}
			r.addIfInput(n.Content[i-1].Value, file)
		}
		r.search(child, dir)
	}
}

// ReadRegular reads a regular file of a limited size. A pipe or a device would never end.
func ReadRegular(file string, limit int64) ([]byte, error) {
	switch info, err := os.Stat(file); {
	case err != nil:
		return nil, err
	case !info.Mode().IsRegular() || info.Size() > limit:
		return nil, fmt.Errorf("not a regular file of at most %s", printable.Size(limit))
	}
	return os.ReadFile(file)
}
