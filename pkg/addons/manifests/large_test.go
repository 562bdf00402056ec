package manifests

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// allocated returns how many bytes a function allocates. Its test must not be parallel.
func allocated(do func()) int {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	do()
	runtime.ReadMemStats(&after)
	return int(after.TotalAlloc - before.TotalAlloc)
}

const configMap = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\n"

func TestTooLargeObjectIsNotParsed(t *testing.T) {
	for lines, want := range map[int]string{
		1 << 20: "object has 8.0 MiB; the API server accepts 3 MiB", 200_000: "object has about 400005 values; the maximum is 250000",
	} {
		data := []byte(configMap + "---\n" + configMap + "data:\n" + strings.Repeat("- {a: b}\n", lines))
		var docs []Document
		var err error
		// The conversion to UTF-8 makes one copy.
		if size := allocated(func() { docs, err = Parse("a.yaml", data) }); size > 2*len(data) {
			t.Errorf("a file of %d bytes needs %d", len(data), size)
		}
		if want = "a.yaml: document 2, line 5: " + want; len(docs) != 1 || fmt.Sprint(err) != want {
			t.Errorf("got %d objects and %v, want one and %s", len(docs), err, want)
		}
	}
}

func TestConfigMapCanHaveAnyText(t *testing.T) {
	t.Parallel()
	if err := (part{text: []byte(configMap + "data:\n  table.csv: |\n" + strings.Repeat("    0,1,0,1\n", 1<<17))}).checkSize(); err != nil {
		t.Error(err)
	}
}

func TestIndentationAndCommentsDoNotCountAsSize(t *testing.T) {
	t.Parallel()
	deep, comment := strings.Repeat(" ", 1000), "# "+strings.Repeat("c", 1000)+"\n"
	text := configMap + strings.Repeat(comment, maxObject/1000) + "data:\n" + strings.Repeat(deep+"- a\n", maxObject/1000)
	if err := (part{text: []byte(text)}).checkSize(); err != nil {
		t.Error(err)
	}
}

// listForms returns a list as kubectl get prints it, and in other forms.
func listForms(t *testing.T, items []any) map[string]string {
	t.Helper()
	list := map[string]any{"apiVersion": "v1", "items": items, "kind": "List", "metadata": map[string]any{"items": []any{1}}}
	asYAML, err := yaml.Marshal(list)
	must(t, err)
	onlyItems, err := yaml.Marshal(items)
	must(t, err)
	compact, err := json.Marshal(list)
	must(t, err)
	indented, err := json.MarshalIndent(list, "", "    ")
	must(t, err)
	return map[string]string{
		"YAML": string(asYAML), "JSON": string(indented), "compact JSON": string(compact),
		"indented YAML": "kind: List\nitems: # all\n\n# first\n  " + strings.ReplaceAll(strings.TrimSuffix(string(onlyItems), "\n"), "\n", "\n  "),
	}
}

func item(name, value string) any {
	return map[string]any{"apiVersion": "v1", "kind": "ConfigMap", "metadata": map[string]any{"name": name}, "items": "no list", "value": []any{value}}
}

func TestItemsOfASplitListEqualThoseOfTheWholeOne(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 0))
	words := []string{"- a", "\n", "\n- ", "items:", "# b", "  ", "]", "}", `"`, ",", "ü", "\nkind: x\n", strings.Repeat("long ", 30)}
	for range 100 {
		var items []any
		for i := range 1 + random.IntN(4) {
			value := ""
			for range random.IntN(6) {
				value += words[random.IntN(len(words))]
			}
			items = append(items, item(fmt.Sprint("c", i), value))
		}
		for form, text := range listForms(t, items) {
			whole, err := part{[]byte(text), 1}.parse()
			must(t, err)
			var got []any
			rest, err := part{[]byte(text), 1}.splitList(func(p part) bool {
				o, err := p.parse()
				must(t, err)
				got = append(got, o.Object)
				return true
			}).parse()
			must(t, err)
			if rest.Object["items"] = append(rest.Object["items"].([]any), got...); len(got) != len(items) || !cmp.Equal(whole, rest) {
				t.Fatalf("%s: %d items of\n%s\n(-whole +split):\n%s", form, len(got), text, cmp.Diff(whole, rest))
			}
		}
	}
}

func TestListCanBeLargerThanAnObject(t *testing.T) {
	t.Parallel()
	value := strings.Repeat("v", maxObject/3)
	for form, text := range listForms(t, []any{item("a", value), item("b", value), item("invalid", ""), item("d", value)}) {
		text = strings.NewReplacer("name: invalid", "{a: 1, a: 2}", `"name": "invalid"`, `"a": 1, "a": 2`, `"name":"invalid"`, `"a":1,"a":2`).Replace(text)
		line := 1 + strings.Count(text[:strings.Index(strings.ReplaceAll(text, `"a":`, "  a:"), "a: 1")+1], "\n")
		docs, err := Parse("a.yaml", []byte(text))
		if want := fmt.Sprintf("a.yaml: document 1, line 1: item 3: yaml: unmarshal errors:   line %d: key \"a\" already set in map", line); len(docs) != 3 || fmt.Sprint(err) != want {
			t.Errorf("%s: got %d objects and %v, want three and %s", form, len(docs), err, want)
		}
		if _, err := Parse("a.yaml", []byte(text[:len(text)-100])); strings.Contains(form, "JSON") && strings.Count(fmt.Sprint(err), "a.yaml") != 2 {
			t.Errorf("%s: the error of a truncated list is %v", form, err)
		}
	}
}

func TestFileWithMoreObjectsThanAnAddonCanListIsNotApplied(t *testing.T) {
	t.Parallel()
	entries, err := Parse("a.yaml", []byte(configMap+strings.Repeat("---\n{}\n", maxObjects)))
	if want := "a.yaml: more than 50000 objects; split it into files of at most 10,000"; len(entries) > 0 || fmt.Sprint(err) != want {
		t.Errorf("got %d objects and %.200v, want %s", len(entries), err, want)
	}
	_, err = Parse("a.yaml", []byte(strings.Repeat("---\n{}\n", maxProblems+7)))
	if lines := strings.Split(err.Error(), "\n"); len(lines) != maxProblems+1 || lines[maxProblems] != "and 7 more" {
		t.Errorf("the error has %d lines, and ends with %q", len(lines), lines[len(lines)-1])
	}
}

// slowCluster records how many objects are applied at the same time.
type slowCluster struct {
	*fakeCluster
	active, most atomic.Int32
}

func (c *slowCluster) apply(ctx context.Context, o *unstructured.Unstructured) (Ref, error) {
	c.active.Add(1)
	defer c.active.Add(-1)
	poll.Pause(ctx, time.Second)
	c.mu.Lock()
	c.most.Store(max(c.most.Load(), c.active.Load()))
	c.mu.Unlock()
	return c.fakeCluster.apply(ctx, o)
}

func TestLargeObjectsAreAppliedOneAtATime(t *testing.T) {
	f := newFixture(t)
	for size, want := range map[int]int32{10: maxRequests, maxSending * 2 / 3: 1} {
		var docs []string
		for i := range want + 2 {
			docs = append(docs, fmt.Sprintf("{apiVersion: v1, kind: Secret, metadata: {name: s%d}, value: %s}", i, strings.Repeat("v", size)))
		}
		f.write("a.yaml", docs...)
		c := &slowCluster{fakeCluster: f.cluster}
		f.reconciler.cluster = c
		synctest.Test(t, func(t *testing.T) {
			f.t = t
			f.pass()
		})
		if f.t = t; c.most.Load() != want {
			t.Errorf("%d objects of %d bytes were applied at a time, want %d", c.most.Load(), size, want)
		}
	}
}
