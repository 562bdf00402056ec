package main

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/fstest"

	"golang.org/x/tools/go/packages"
)

func file(text string) *fstest.MapFile { return &fstest.MapFile{Data: []byte(text)} }

var module = fstest.MapFS{
	"go.mod": file("module own\ngo 1.26\nrequire other v1.0.0\nreplace other => ./other\n"),
	"own.go": file(`package own; import (_ "other/current"; _ "other/old"; _ "unicode/utf8")`),

	"other/go.mod":             file("module other\ngo 1.26\n"),
	"other/current/current.go": file(`package current; import _ "other/far"`),
	"other/far/far.go":         file("package far\n\n// Deprecated: nobody calls it.\nfunc F() {}\n"),
	"other/near/near.go":       file("package near"),
	"other/old/old.go":         file("package old\nimport _ \"other/near\"\n\n// Deprecated: use current.\nfunc F() {}\n"),
}

func TestOnlyOwnAndDeprecatingPackagesKeepTheirSource(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "own")
	if err := os.CopyFS(dir, module); err != nil {
		t.Fatal(err)
	}
	t.Chdir(dir)
	request, err := json.Marshal(packages.DriverRequest{
		Mode: packages.LoadImports | packages.NeedDeps | packages.NeedExportFile,
		Env:  os.Environ(),
	})
	if err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	if err := serve(bytes.NewReader(request), &out, t.TempDir(), []string{"./..."}); err != nil {
		t.Fatal(err)
	}
	var response packages.DriverResponse
	if err := json.Unmarshal(out.Bytes(), &response); err != nil {
		t.Fatal(err)
	}

	listed := map[string]string{}
	for _, p := range response.Packages {
		switch {
		case len(p.CompiledGoFiles) > 0 && slices.Equal(p.CompiledGoFiles, p.GoFiles):
			listed[p.ID] = "source"
		case p.ExportFile != "":
			listed[p.ID] = "types"
		}
	}
	for id, want := range map[string]string{
		"own":           "source",
		"unicode/utf8":  "source",
		"other/old":     "source",
		"other/current": "types",
		"other/near":    "types",
		"other/far":     "",
	} {
		if listed[id] != want {
			t.Errorf("the list contains %q of %s, want %q", listed[id], id, want)
		}
	}
}
