package health

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/hint"
)

func TestErrorsBecomeProblems(t *testing.T) {
	t.Parallel()
	plain := errors.New("plain")
	a, b := Problem{Code: "c", Object: "a", Cause: "one", Remedy: "fix"}, Problem{Code: "c", Object: "b", Cause: "two"}
	for name, c := range map[string]struct {
		err  error
		want []string
	}{
		"none":          {SnapshotFailed.Wrap(nil), nil},
		"hint":          {hint.Wrap(plain, "try"), []string{"component-failed|own|plain|try"}},
		"wrapped":       {fmt.Errorf("load: %w", errors.Join(a)), []string{"c|a|load: one|fix"}},
		"joined":        {fmt.Errorf("load: %w", errors.Join(a, errors.Join(b, plain))), []string{"c|a|one|fix", "c|b|two|", "component-failed|own|plain|"}},
		"one sentence":  {fmt.Errorf("%w after %w", plain, b), []string{"c|b|plain after two|"}},
		"same object":   {errors.Join(b, b), []string{"c|b|two\ntwo|"}},
		"outer code":    {Code("d").Wrap(errors.Join(a, b)), []string{"d|own|one\ntwo|fix"}},
		"full disk":     {syscall.ENOSPC, []string{"disk-full|own|no space left on device|" + DiskFull.Remedy()}},
		"invalid label": {Problem{Code: "c", Object: "\xff"}, []string{`c|\xff||`}},
	} {
		tracker := NewTracker("own")
		tracker.SetError(c.err, ComponentFailed)
		var got []string
		for _, p := range tracker.Problems() {
			got = append(got, fmt.Sprintf("%s|%s|%s|%s", p.Code, p.Object, p.Cause, p.Remedy))
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestReferenceListsAllCodes(t *testing.T) {
	t.Parallel()
	find := func(file string, pattern *regexp.Regexp) [][]string {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		return pattern.FindAllStringSubmatch(string(text), -1)
	}
	var declared, listed []string
	for _, m := range find("codes.go", regexp.MustCompile(`Code += "(.+)"`)) {
		declared = append(declared, m[1]+" "+string(Problem{Code: Code(m[1])}.Complete("", time.Time{}).Severity))
	}
	for _, m := range find("../../docs/reference/problems.md", regexp.MustCompile("`(.+)` \\| (error|warning) \\|")) {
		listed = append(listed, m[1]+" "+m[2])
	}
	if len(declared) == 0 || !slices.Equal(declared, listed) {
		t.Errorf("codes.go has\n%q\nbut docs/reference/problems.md has\n%q", declared, listed)
	}
}
