package cli

import (
	"cmp"
	"encoding"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/admin/checks/sites"
	"github.com/kelp-project/kelp/pkg/admin/doctor"
	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/preflight"
	"github.com/kelp-project/kelp/pkg/admin/status"
	"github.com/kelp-project/kelp/pkg/backup/objects"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/cluster/imagestore"
	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/cluster/users"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/controlplane/secretsencryption"
	"github.com/kelp-project/kelp/pkg/datastore/voters"
	"github.com/kelp-project/kelp/pkg/internal/arguments"
	"github.com/kelp-project/kelp/pkg/node/podlogs"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/process/bootguard"
	"github.com/kelp-project/kelp/pkg/volumes"
)

// jsonOutputs has a value of the type that each command prints with -o json. kelp upgrade --cluster
// prints an API object.
var jsonOutputs = map[string]any{
	"kelp args":                   []arguments.Entry{},
	"kelp certificate check":      []pki.Status{},
	"kelp certificate list":       []pki.Status{},
	"kelp check":                  preflight.Output{},
	"kelp config":                 configOutput{},
	"kelp config diff":            []config.Change{},
	"kelp config show":            configOutput{},
	"kelp doctor":                 doctor.Report{},
	"kelp etcd members":           []voters.Member{},
	"kelp history":                period.View{},
	"kelp image list":             []imagestore.Status{},
	"kelp ingress check":          ingressOutput{},
	"kelp ingress list":           []sites.Site{},
	"kelp kubeconfig list":        []users.Certificate{},
	"kelp node list":              []status.Node{},
	"kelp pod-logs":               podlogs.Line{},
	"kelp secrets-encrypt status": secretsencryption.Status{},
	"kelp snapshot list":          []store.Entry{},
	"kelp snapshot list --s3":     []store.Copy{},
	"kelp snapshot save":          store.Entry{},
	"kelp snapshot show":          []objects.Entry{},
	"kelp status":                 statusOutput{},
	"kelp token list":             []token.Record{},
	"kelp upgrade":                bootguard.Outcome{},
	"kelp volume list --deleted":  []volumes.Deleted{},
	"kelp version":                versionOutput{},
}

// outputs adds the keys of -o json with their types.
func (p promises) outputs(t *testing.T, app *cli.App) {
	allCommands(app.Commands, "kelp", func(parents string, c *cli.Command) {
		for _, f := range c.Flags {
			if output, ok := f.(*formatFlag); ok && slices.Contains(output.formats, "json") && jsonOutputs[parents+" "+c.Name] == nil {
				t.Errorf("%s %s prints JSON: add its type to jsonOutputs in pkg/cli/interface_json_test.go", parents, c.Name)
			}
		}
	})
	for line, value := range jsonOutputs {
		p.keys("json "+line+" ", reflect.TypeOf(value), nil)
	}
}

// keys adds a line for each value that encoding/json writes for a type, after its path.
func (p promises) keys(at string, t reflect.Type, parents []reflect.Type) {
	pointer := reflect.PointerTo(t)
	switch kind := t.Kind(); {
	case kind == reflect.Pointer:
		p.keys(at, t.Elem(), parents)
	case pointer.Implements(reflect.TypeFor[encoding.TextMarshaler]()), kind == reflect.String:
		p.add("%s string", at)
	case pointer.Implements(reflect.TypeFor[json.Marshaler]()), kind == reflect.Interface, slices.Contains(parents, t):
		p.add("%s value", at)
	case kind == reflect.Slice && t.Elem().Kind() == reflect.Uint8:
		p.add("%s string", at)
	case kind == reflect.Slice, kind == reflect.Array:
		p.keys(at+"[]", t.Elem(), parents)
	case kind == reflect.Map:
		p.keys(at+".*", t.Elem(), parents)
	case kind == reflect.Struct:
		for f := range t.Fields() {
			name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			switch {
			case f.Anonymous && name == "":
				p.keys(at, f.Type, append(parents, t))
			case f.IsExported() && name != "-":
				p.keys(at+"."+cmp.Or(name, f.Name), f.Type, append(parents, t))
			}
		}
	case kind == reflect.Bool:
		p.add("%s boolean", at)
	default:
		p.add("%s number", at)
	}
}
