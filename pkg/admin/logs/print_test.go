package logs

import (
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/internal/hint"
)

func TestLinesAreSelectedByComponent(t *testing.T) {
	t.Parallel()
	const (
		text   = "10:00:00.000 ERROR   kubelet            panic\n\tits stack\n"
		other  = "10:00:01.000 network            waiting for kubelet\n"
		object = `{"component":"kubelet","msg":"ready"}` + "\n"
	)
	s := source{past: []string{"printf", text + object + other}, future: []string{"printf", other + text}}
	for opts, want := range map[Options]string{
		{Tail: -1}:                           text + object + other,
		{Component: "kubelet", Tail: -1}:     text + object,
		{Component: "kubelet", Tail: 1}:      object,
		{Component: "kubelet", Follow: true}: text,
		{Component: "kublet"}:                "did you mean kelp logs kubelet?",
	} {
		var out strings.Builder
		err := s.print(t.Context(), &out, opts)
		if got := out.String() + hint.Of(err); got != want {
			t.Errorf("%+v: got %q, %v; want %q", opts, got, err, want)
		}
	}
}
