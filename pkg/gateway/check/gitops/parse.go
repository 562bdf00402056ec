package gitops

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"path/filepath"
	"regexp"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/kelp-project/kelp/pkg/addons/manifests"
	"github.com/kelp-project/kelp/pkg/internal/textfile"
)

// Render is the advice for objects that only another tool can produce.
const Render = "pass the result to kelp ingress check -, such as from helm template or kubectl get -o yaml"

var (
	manifestName = regexp.MustCompile(`(?i)\.(ya?ml|json)$`)
	template     = regexp.MustCompile(`\{\{|\{%|<%|%\{`)
	comment      = regexp.MustCompile(`(?m)^\s*#.*`)
	// objectStart matches a file that was meant to be a manifest, unlike a playbook that contains one.
	objectStart = regexp.MustCompile(`(?m)^(apiVersion|kind):|\A\s*(---\s*)?(\{|apiVersion:)`)
	hasVersion  = regexp.MustCompile(`(?m)^apiVersion:`)
)

// normalize returns the text of a file as a stream of YAML documents with line feeds.
func normalize(data []byte) []byte {
	data = []byte(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(textfile.Decode(data))))
	var documents [][]byte
	for stream := json.NewDecoder(bytes.NewReader(data)); ; { // as from jq
		var document json.RawMessage
		if err := stream.Decode(&document); errors.Is(err, io.EOF) {
			return bytes.Join(documents, []byte("\n---\n"))
		} else if err != nil {
			return data
		}
		documents = append(documents, document)
	}
}

// parse adds the content of a file. named is whether the user has named it.
func (r *reader) parse(name string, data []byte, named bool) {
	data = normalize(data)
	text := comment.ReplaceAll(data, nil)
	relevant := r.relevant.Match(text)
	if !named && !manifestName.MatchString(name) {
		if relevant {
			r.skip(name, "it is a template or a program: "+Render)
		}
		return
	}
	documents, err := manifests.Parse(name, data)
	for _, d := range documents {
		r.Objects = append(r.Objects, Object{d.Object, name, filepath.Dir(name)})
	}
	if err == nil {
		return
	}
	isYAML, isManifest := yaml.Unmarshal(data, new(any)) == nil, objectStart.Match(text)
	if len(documents) == 0 && !hasVersion.Match(text) {
		r.Others[name] = data
	}
	broken := named && !isYAML
	switch {
	case !relevant && !broken:
	case template.Match(text):
		r.skip(name, "it is a template: "+Render)
	case isYAML && !isManifest:
		r.skip(name, "it is the input of another tool: "+Render)
	default:
		for line := range strings.SplitSeq(err.Error(), "\n") {
			r.Gaps = append(r.Gaps, Gap{name, strings.TrimPrefix(line, name+": "), true})
		}
	}
}
