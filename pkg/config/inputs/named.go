package inputs

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/kelp-project/kelp/pkg/config"
)

var (
	inputName  = regexp.MustCompile(`(?i)(file|config|path|certificate|certificate-authority|key)$`)
	outputName = regexp.MustCompile(`(?i)log-?(file|path)$`)
	// unrecordedName matches the names of keys, tokens and static pods, and that of the kubelet's lock.
	unrecordedName = regexp.MustCompile(`(?i)(key|key-?file|token-?file|pod-manifest-path|lock-file)$`)
)

// NamesFile reports whether an argument or a key of a YAML file refers to an input: audit-policy-file,
// ca_file, kubeConfigFile, the path of an admission plugin, but not audit-log-path.
func NamesFile(name string) bool { return inputName.MatchString(name) && !outputName.MatchString(name) }

// IsVolatile reports whether a file belongs to the running machine.
func IsVolatile(file string) bool {
	return isBelow(file, "/proc", "/sys", "/dev", "/run", "/var/run")
}

func isBelow(file string, dirs ...string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool { return strings.HasPrefix(file+"/", dir+"/") })
}

// maxNamed limits the files that the arguments of one component name.
const maxNamed = 100

// finder follows the arguments of a component to the files that they name, also through other files.
type finder struct {
	paths config.Paths
	named []string // all paths, also those of missing files and of keys
	files []File   // those that may be recorded
}

// follow adds the file that an argument or a key names, if the name is that of a file.
func (f *finder) follow(name, file string, mayRecord bool) {
	if !NamesFile(name) || !filepath.IsAbs(file) {
		return
	}
	file = filepath.Clean(file)
	p := f.paths
	isKelps := isBelow(file, p.TLS, p.Kubeconfigs, p.AgentTLS, p.AgentKubeconfigs, p.KubeletConfig)
	if isKelps || IsVolatile(file) || slices.Contains(f.named, file) || len(f.named) == maxNamed {
		return
	}
	f.named = append(f.named, file)
	data, readable := readRegular(file)
	if !readable || !mayRecord || unrecordedName.MatchString(name) || bytes.Contains(data, []byte("PRIVATE KEY-----")) {
		return
	}
	f.files = append(f.files, File{Path: file, Data: data})
	var document yaml.Node
	if yaml.Unmarshal(data, &document) != nil {
		return // it is no YAML, or the component reports it
	}
	for _, r := range references(&document) {
		f.follow(r.name, resolve(r.value.Value, file), true)
	}
}

// reference is a key of a YAML file that names a file.
type reference struct {
	name  string
	value *yaml.Node
}

func references(n *yaml.Node) []reference {
	var found []reference
	for i, child := range n.Content {
		isValue := n.Kind == yaml.MappingNode && i%2 == 1 && child.Kind == yaml.ScalarNode
		if isValue && child.Value != "" && NamesFile(n.Content[i-1].Value) {
			found = append(found, reference{name: n.Content[i-1].Value, value: child})
		}
		found = append(found, references(child)...)
	}
	return found
}

// resolve returns the path that a value in a file means. In kubeconfigs and admission configurations, a
// relative path starts at the directory of the file.
func resolve(value, file string) string {
	if filepath.IsAbs(value) {
		return filepath.Clean(value)
	}
	return filepath.Join(filepath.Dir(file), value)
}

// readRegular returns the content of a file that can be a configuration. A pipe would never end.
func readRegular(file string) ([]byte, bool) {
	info, err := os.Stat(file)
	if err != nil || !info.Mode().IsRegular() || info.Size() > config.MaxFileSize {
		return nil, false
	}
	data, err := os.ReadFile(file)
	return data, err == nil
}
