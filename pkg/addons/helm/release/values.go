package release

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"helm.sh/helm/v4/pkg/chart/v2/loader"
	"helm.sh/helm/v4/pkg/strvals"
)

// merge returns the values of all documents, overridden by single ones.
func merge(documents []Values, set map[string]any) (map[string]any, error) {
	merged := map[string]any{}
	for _, d := range documents {
		values, err := loader.LoadValues(strings.NewReader(d.Text))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", d.Origin, err)
		}
		merged = loader.MergeMaps(merged, values)
	}
	for _, path := range slices.Sorted(maps.Keys(set)) {
		if err := setValue(merged, path, set[path]); err != nil {
			return nil, fmt.Errorf("set %s: %w", path, err)
		}
	}
	return merged, nil
}

// setValue sets a value like helm install --set, or --set-string for texts. The texts true, false
// and null stand for these values.
func setValue(values map[string]any, path string, value any) error {
	switch v := value.(type) {
	case bool:
		return strvals.ParseInto(fmt.Sprintf("%s=%t", path, v), values)
	case float64:
		if v == math.Trunc(v) {
			return strvals.ParseInto(path+"="+strconv.FormatFloat(v, 'f', -1, 64), values)
		}
		return strvals.ParseJSON(path+"="+strconv.FormatFloat(v, 'f', -1, 64), values)
	case string:
		if slices.Contains([]string{"true", "false", "null"}, strings.ToLower(v)) {
			return strvals.ParseInto(path+"="+v, values)
		}
		return strvals.ParseIntoString(path+"="+escapeCommas(v), values)
	}
	return fmt.Errorf("%v is not a text, number or boolean; use values for lists and maps", value)
}

// escapeCommas escapes commas, which would end the value. Those after a backslash are escaped.
func escapeCommas(text string) string {
	var b strings.Builder
	escaped := false
	for _, c := range text {
		if c == ',' && !escaped {
			b.WriteByte('\\')
		}
		escaped = c == '\\' && !escaped
		b.WriteRune(c)
	}
	return b.String()
}
