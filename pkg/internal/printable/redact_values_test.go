package printable

import (
	"encoding/json"
	"strconv"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/applyconfigurations"
	"k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/yaml"
)

func TestValuesThatParsersRejectAreRedacted(t *testing.T) {
	t.Parallel()
	converter := applyconfigurations.NewTypeConverter(scheme.Scheme)
	for data, kept := range map[string]string{
		"{pw: 73918}":                     ".stringData.pw: expected string",
		"{config.json: {pw: '73918'}}":    "config.json: expected string",
		"[{name: pw, value: '73918'}]":    ".stringData: expected map",
		`"a\"\npw:73918"`:                 ".stringData: expected map",
		"{pw: *73918}":                    "unknown anchor",
		"{pw: {{ 73918 }}}":               "invalid map key",
		"{pw: !!bool 73918}":              "cannot decode",
		"{null: {password: 'a\" 73918'}}": "unsupported map key",
	} {
		var secret unstructured.Unstructured
		err := yaml.Unmarshal([]byte("{apiVersion: v1, kind: Secret, stringData: "+data+"}"), &secret.Object)
		if err == nil {
			_, err = converter.ObjectToTyped(&secret)
		}
		if err == nil || !strings.Contains(err.Error(), "73918") {
			t.Fatalf("%s: the error does not repeat the value: %v", data, err)
		}
		if got := RedactValue(err.Error()); strings.Contains(got, "73918") || !strings.Contains(got, kept) || Redact(got+"\nnext") != got+"\nnext" {
			t.Errorf("%s: got %s, want it with %s", data, got, kept)
		}
		if got := Redact(strconv.Quote(err.Error())); strings.Contains(got, "73918") || !json.Valid([]byte(got)) {
			t.Errorf("%s: got %s in a journal", data, got)
		}
	}
}
