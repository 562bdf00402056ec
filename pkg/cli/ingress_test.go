package cli

import (
	"errors"
	"strings"
	"testing"
)

func TestIngressCheckPrintsWhatDiffers(t *testing.T) {
	t.Parallel()
	const head = "{apiVersion: networking.k8s.io/v1, kind: Ingress, spec: {defaultBackend: {service: {name: web, port: {number: 80}}}}, metadata: {name: web"
	for input, want := range map[string]string{
		head + "}}": "Ingress default/web: works\n\nTotal: 1 work, 0 differ, 0 fail, 0 not checked\n",
		head + ", annotations: {nginx.ingress.kubernetes.io/mirror-target: x}}}": "Ingress default/web: differs\n  annotations that kelp does not support: nginx.ingress.kubernetes.io/mirror-target\n\nTotal: 0 work, 1 differ, 0 fail, 0 not checked\n",
	} {
		var out strings.Builder
		app := App()
		app.Reader, app.Writer = strings.NewReader("---\n"+input), &out
		err := execute(t.Context(), app, []string{"kelp", "ingress", "check", "-"})
		var exit quiet
		if differs := errors.As(err, &exit) && exit.code == notReady; out.String() != want || differs != strings.Contains(want, "differs") {
			t.Errorf("got %q, %v, want %q", out.String(), err, want)
		}
	}
}
