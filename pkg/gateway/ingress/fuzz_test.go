package ingress

import (
	"maps"
	"slices"
	"testing"
)

// No value of an annotation may crash the leader, or hide an Ingress without an event.
func FuzzAnnotations(f *testing.F) {
	for _, seed := range []string{
		"", "true", "/$1?a=$host", "https://$host/a", "if () { }", "if ( ) { return; }", "location ~ ( { deny all; }", "location = { }", "rewrite ^ '' break;", "add_header a;", `"`,
		"if ($a ~ 'b') { return 301 $scheme://c; } location /d { allow 10.0.0.0/8; deny all; }",
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, value string) {
		all := compilerFor(t, []byte(simple))
		all.compile()
		in, found := load(t, []byte(simple))
		for _, name := range slices.Sorted(maps.Keys(all.known)) {
			for _, className := range []string{"kelp", nginxClass, traefikClass} {
				in.Annotations = map[string]string{name: value}
				c := newCompiler(in, class{name: className}, found)
				if route, _ := c.compile(); len(route.Attachments) == 0 && !c.failing {
					t.Errorf("with %s: %q, the Ingress is not served, and has no event", name, value)
				}
			}
		}
	})
}
