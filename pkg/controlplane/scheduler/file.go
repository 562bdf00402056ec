package scheduler

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"

	"sigs.k8s.io/yaml"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/arguments"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/document"
)

// readFile validates the user's KubeSchedulerConfiguration and returns it with kelp's own settings.
func readFile(path string, set *arguments.Set) ([]byte, error) {
	doc, err := document.Read(path)
	if err != nil {
		return nil, set.Problem("config", err)
	}
	if errs := check(doc); len(errs) > 0 {
		return nil, errors.Join(errs...)
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, set.Problem("config", err)
	}
	completed, err := complete(text, set)
	if err == nil {
		err = validate(completed)
	}
	if err != nil {
		return nil, fmt.Errorf("KubeSchedulerConfiguration %s: %w", path, err)
	}
	return completed, nil
}

// completeFile writes a copy of the configuration with kelp's own settings and returns its path.
func completeFile(path string, p config.Paths, set *arguments.Set) (string, error) {
	completed, err := readFile(path, set)
	if err != nil {
		return "", err
	}
	copied := filepath.Join(p.RunDir, "scheduler.yaml")
	if err := os.MkdirAll(p.RunDir, 0o700); err != nil {
		return "", fmt.Errorf("create directory for %s: %w", copied, err)
	}
	if _, err := atomicfile.WriteIfChanged(copied, completed, 0o600); err != nil {
		return "", err
	}
	return copied, nil
}

// complete sets the kubeconfig. It sets profiling and the limits of requests unless the user has set
// them: with a file, upstream ignores their arguments. It keeps unknown fields, for upstream to
// validate.
func complete(text []byte, set *arguments.Set) ([]byte, error) {
	var tree map[string]any
	if err := yaml.Unmarshal(text, &tree); err != nil {
		return nil, err
	}
	if tree == nil {
		tree = map[string]any{}
	}
	connection, _ := tree["clientConnection"].(map[string]any)
	if connection == nil {
		connection = map[string]any{}
		tree["clientConnection"] = connection
	}
	connection["kubeconfig"], _ = set.Get("kubeconfig")
	if connection["qps"] == nil && connection["burst"] == nil {
		connection["qps"], connection["burst"] = clientQPS, clientBurst
	}
	if _, ok := tree["enableProfiling"]; !ok {
		profiling, _ := set.Get("profiling")
		on, err := strconv.ParseBool(profiling)
		if err != nil {
			return nil, fmt.Errorf("argument \"profiling=%s\": %w", profiling, err)
		}
		tree["enableProfiling"] = on
	}
	return yaml.Marshal(tree)
}
