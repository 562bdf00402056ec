package release

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestLaterValuesOverrideEarlierOnes(t *testing.T) {
	t.Parallel()
	got, err := merge([]Values{
		{"valuesContent", "image: {tag: a, name: web}\nports: [1, 2]\n"},
		{"values", `{"image": {"tag": "b"}, "ports": [3]}`},
		{"empty", "# only a comment\n"},
	}, map[string]any{
		"image.tag": "c", "count": float64(3), "ratio": 0.5, "on": true, "off": "false", "none": "null", "text": "12",
		"list[1]": "x", "hosts": "a,b", "escaped": `a\,b`, `annotations.example\.com/a`: "y",
	})
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]any{
		"image": map[string]any{"tag": "c", "name": "web"}, "ports": []any{float64(3)},
		"count": int64(3), "ratio": 0.5, "on": true, "off": false, "none": nil, "text": "12",
		"list": []any{nil, "x"}, "hosts": "a,b", "escaped": "a,b", "annotations": map[string]any{"example.com/a": "y"},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestInvalidValuesAreReportedWithTheirOrigin(t *testing.T) {
	t.Parallel()
	for want, c := range map[string]struct {
		text string
		set  map[string]any
	}{
		"valuesContent: ":          {"a: [", nil},
		"set image: map[tag:a] is": {"", map[string]any{"image": map[string]any{"tag": "a"}}},
	} {
		if _, err := merge([]Values{{"valuesContent", c.text}}, c.set); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("got %v, want %s…", err, want)
		}
	}
}
