// Command crds writes the CustomResourceDefinitions of the Gateway API to manifests/gateway-api.jsonl.
// It reads them from the Go module that kelp uses. Run it with go generate ./pkg/gateway/gatewayapi.
package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"
)

// output is relative to the directory of package gatewayapi.
const output = "../../../manifests/gateway-api.jsonl"

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

func run() error {
	module, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", "sigs.k8s.io/gateway-api").Output()
	if err != nil {
		return fmt.Errorf("find module: %w", err)
	}
	files, err := filepath.Glob(filepath.Join(strings.TrimSpace(string(module)), "config/crd/standard/*.yaml"))
	if err != nil {
		return err
	}
	var lines bytes.Buffer
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		line, err := compact(text)
		if err != nil {
			return fmt.Errorf("%s: %w", file, err)
		}
		lines.Write(line)
	}
	return os.WriteFile(output, lines.Bytes(), 0o644)
}

// unsupported are kinds of routes that kelp does not serve. Without a definition, kubectl rejects them.
var unsupported = []string{"TCPRoute", "UDPRoute"}

// compact returns a CustomResourceDefinition as a line of JSON, and nothing for other objects. The
// API server compiles and caches definitions at each start, so they contain only what is used.
func compact(text []byte) ([]byte, error) {
	var o map[string]any
	if err := yaml.Unmarshal(text, &o); err != nil {
		return nil, err
	}
	kind, _, err := unstructured.NestedString(o, "spec", "names", "kind")
	if err != nil || o["kind"] != "CustomResourceDefinition" || slices.Contains(unsupported, kind) {
		return nil, err
	}
	delete(o, "status")
	versions, _, err := unstructured.NestedSlice(o, "spec", "versions")
	if err != nil {
		return nil, err
	}
	versions = slices.DeleteFunc(versions, func(v any) bool {
		version := v.(map[string]any)
		return version["served"] != true && version["storage"] != true
	})
	for _, v := range versions {
		version := v.(map[string]any)
		shorten(version["schema"], version["name"] == "v1")
	}
	if err := unstructured.SetNestedSlice(o, versions, "spec", "versions"); err != nil {
		return nil, err
	}
	line, err := json.Marshal(o)
	return append(line, '\n'), err
}

// shorten removes the descriptions of a schema, or keeps their first paragraphs, which kubectl explain
// shows. A property with the name description is a map.
func shorten(schema any, keep bool) {
	switch s := schema.(type) {
	case map[string]any:
		if text, ok := s["description"].(string); ok {
			first, _, _ := strings.Cut(text, "\n\n")
			if s["description"] = first; !keep {
				delete(s, "description")
			}
		}
		for _, value := range s {
			shorten(value, keep)
		}
	case []any:
		for _, value := range s {
			shorten(value, keep)
		}
	}
}
