package main

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

func statementsOfSource(t *testing.T) []statement {
	t.Helper()
	statements, err := load(source)
	if err != nil {
		t.Fatal(err)
	}
	return statements
}

// TestStatementsMatchPinnedVersions fails after an upgrade, long before make dist compares the
// statements with the SBOM.
func TestStatementsMatchPinnedVersions(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("../modules/*/go.mod")
	if err != nil || len(files) == 0 {
		t.Fatalf("no go.mod below scripts/modules: %v", err)
	}
	var pinned strings.Builder
	for _, file := range append(files, "../../go.mod") {
		data, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		pinned.Write(data)
	}
	for _, s := range statementsOfSource(t) {
		if s.ofBuildMachine() {
			continue
		}
		path, version, _ := strings.Cut(strings.ReplaceAll(s.Component, "%2B", "+"), "@")
		name := strings.TrimPrefix(path, "pkg:golang/")
		if !strings.Contains(pinned.String(), name+" "+version) {
			t.Errorf("%s is about %s %s, which no go.mod requires", s.Advisory, name, version)
		}
	}
}

func TestAdvisoryHasOneStatementPerComponent(t *testing.T) {
	t.Parallel()
	seen := map[string]bool{}
	for _, s := range statementsOfSource(t) {
		for _, id := range append([]string{s.Advisory}, s.Aliases...) {
			if key := id + " in " + s.Component; seen[key] {
				t.Errorf("two statements on %s", key)
			} else {
				seen[key] = true
			}
		}
	}
}

func TestLoadRejectsInvalidStatements(t *testing.T) {
	t.Parallel()
	for want, yaml := range map[string]string{
		"advisory is missing":          `[{component: "pkg:golang/a@v1", status: affected, reason: r}]`,
		"package URL with a version":   `[{advisory: CVE-1, component: "pkg:golang/a", status: affected, reason: r}]`,
		"reason is missing":            `[{advisory: CVE-1, component: "pkg:golang/a@v1", status: affected}]`,
		`justification "" is unknown`:  `[{advisory: CVE-1, component: "pkg:golang/a@v1", status: not_affected, reason: r}]`,
		"has no justification":         `[{advisory: CVE-1, component: "pkg:golang/a@v1", status: affected, justification: component_not_present, reason: r}]`,
		`status "harmless" is unknown`: `[{advisory: CVE-1, component: "pkg:golang/a@v1", status: harmless, reason: r}]`,
		`unknown field "why"`:          `[{advisory: CVE-1, why: r}]`,
	} {
		if _, err := load([]byte(yaml)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", yaml, err, want)
		}
	}
}

func testBill(components ...string) bill {
	var b bill
	b.Metadata.Component.PURL = "pkg:generic/kelp@v1"
	for _, c := range components {
		b.Components = append(b.Components, component{PURL: c})
	}
	return b
}

func TestDocument(t *testing.T) {
	t.Parallel()
	statements := []statement{
		{Advisory: "CVE-1", Aliases: []string{"GO-1"}, Component: "pkg:golang/a@v1", Status: notAffected, Justification: "vulnerable_code_not_present", Reason: "not there"},
		{Advisory: "CVE-2", Component: "pkg:golang/b@v2", Status: affected, Reason: "upgrade"},
	}
	d, err := newDocument(testBill("pkg:golang/a@v1", "pkg:golang/b@v2"), time.Unix(0, 0).UTC(), statements)
	if err != nil {
		t.Fatal(err)
	}
	got, err := json.Marshal(d)
	if err != nil {
		t.Fatal(err)
	}
	// Valid by the rules of github.com/openvex/go-vex v0.2.9, which reads it.
	want := `{"@context":"https://openvex.dev/ns/v0.2.0","@id":"pkg:generic/kelp@v1#vex","author":"kelp","timestamp":"1970-01-01T00:00:00Z","version":1,"statements":[` +
		`{"vulnerability":{"name":"CVE-1","aliases":["GO-1"]},"products":[{"@id":"pkg:generic/kelp@v1","subcomponents":[{"@id":"pkg:golang/a@v1"}]}],` +
		`"status":"not_affected","justification":"vulnerable_code_not_present","impact_statement":"not there"},` +
		`{"vulnerability":{"name":"CVE-2"},"products":[{"@id":"pkg:generic/kelp@v1","subcomponents":[{"@id":"pkg:golang/b@v2"}]}],` +
		`"status":"affected","action_statement":"upgrade"}]}`
	if string(got) != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}

	_, err = newDocument(testBill("pkg:golang/a@v1", "pkg:golang/b@v3"), time.Now(), statements)
	if err == nil || !strings.Contains(err.Error(), "pkg:golang/b@v2 is not in the SBOM") || strings.Contains(err.Error(), "CVE-1") {
		t.Errorf("after an upgrade of b: %v", err)
	}
}

// TestUnexplainedFindings uses the output of govulncheck for a program that calls one vulnerable
// function, and whose go.mod requires a module that is not linked.
func TestUnexplainedFindings(t *testing.T) {
	t.Parallel()
	output := `{"config":{"protocol_version":"v1.0.0"}}
{"osv":{"id":"GO-1","aliases":["CVE-1"],"summary":"Crash in a"}}
{"osv":{"id":"GO-2","summary":"Crash in b"}}
{"finding":{"osv":"GO-1","fixed_version":"v1.1.0","trace":[{"module":"a","version":"v1.0.0+x","package":"a","function":"Parse","receiver":"*P"},{"module":"main","package":"main","function":"main"}]}}
{"finding":{"osv":"GO-1","fixed_version":"v1.1.0","trace":[{"module":"a","version":"v1.0.0+x"}]}}
{"finding":{"osv":"GO-2","trace":[{"module":"b","version":"v2.0.0"}]}}
{"finding":{"osv":"GO-2","trace":[{"module":"stdlib","version":"v1.27.3"}]}}
`
	found, err := readFindings(strings.NewReader(output))
	if err != nil {
		t.Fatal(err)
	}
	b := testBill("pkg:golang/a@v1.0.0%2Bx", "pkg:golang/stdlib@1.27.3")
	list := unexplained(slices.Clone(found), b, nil)
	if len(list) != 2 || list[1].Component != "pkg:golang/stdlib@1.27.3" {
		t.Fatalf("got %v, want those of a and stdlib", list)
	}
	if got := list[0].String(); !strings.Contains(got, "fixed in v1.1.0; called: main.main > a.*P.Parse") {
		t.Errorf("got %s", got)
	}
	explained := []statement{{Advisory: "CVE-1", Component: "pkg:golang/a@v1.0.0%2Bx"}}
	if list := unexplained(found, b, explained); len(list) != 1 || list[0].ID != "GO-2" {
		t.Errorf("with a statement on CVE-1: %v", list)
	}
}

func TestStaleStatementFailsRelease(t *testing.T) {
	t.Parallel()
	sbom := filepath.Join(t.TempDir(), "sbom.cdx.json")
	if err := os.WriteFile(sbom, []byte(`{"metadata":{"component":{"purl":"pkg:generic/kelp@v1"}},"components":[]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := run(&bytes.Buffer{}, []string{"-sbom=" + sbom}); err == nil || !strings.Contains(err.Error(), "is not in the SBOM") {
		t.Errorf("got %v", err)
	}
}

func TestStatementsOnOtherVersionsOfTheBuildMachineAreOmitted(t *testing.T) {
	t.Parallel()
	statements := []statement{
		{Advisory: "CVE-1", Component: "pkg:deb/debian/busybox-static@1.35"},
		{Advisory: "CVE-2", Component: "pkg:deb/debian/busybox-static@1.35"},
		{Advisory: "CVE-3", Component: "pkg:deb/debian/busybox-static@1.37"},
		{Advisory: "CVE-4", Component: "pkg:golang/stdlib@1.26.1"},
		{Advisory: "CVE-5", Component: "pkg:golang/a@v1"},
	}
	kept, omitted := applicable(statements, testBill("pkg:deb/debian/busybox-static@1.37", "pkg:golang/stdlib@1.26.2"))
	if len(kept) != 2 || kept[0].Advisory != "CVE-3" || kept[1].Advisory != "CVE-5" {
		t.Errorf("kept %v, want CVE-3 and CVE-5", kept)
	}
	if want := []string{"pkg:deb/debian/busybox-static@1.35", "pkg:golang/stdlib@1.26.1"}; !slices.Equal(omitted, want) {
		t.Errorf("omitted %v, want %v", omitted, want)
	}
}
