package pki

import (
	"os"
	"strings"
	"testing"
)

func TestFirstStartEndsBeforeTheCertificateOfACA(t *testing.T) {
	t.Parallel()
	e := testEngine(t)
	// The key is written before the certificate fails to replace this directory.
	cert := CAFiles(e.cfg.Paths(), ServerCA).Cert
	if err := os.MkdirAll(cert, 0o700); err != nil {
		t.Fatal(err)
	}
	found := map[string]Found{}
	plan, err := Plan(e.table, found, e.now())
	if err != nil || e.apply(t.Context(), plan, found) == nil {
		t.Fatalf("the first start was not interrupted: %v", err)
	}
	if err := os.Remove(cert); err != nil {
		t.Fatal(err)
	}
	ensure(t, e)
}

func TestFirstStartEndsAfterTheCertificateOfACA(t *testing.T) {
	t.Parallel()
	e := testEngine(t)
	ensure(t, e)
	files := CAFiles(e.cfg.Paths(), ServerCA)
	before := tree(t, e.cfg.Paths().TLS)
	if err := os.Rename(files.Key, draftKey(Entry{Files: files})); err != nil {
		t.Fatal(err)
	}
	ensure(t, e)
	after := tree(t, e.cfg.Paths().TLS)
	if after[files.Key] != before[files.Key] || after[files.Cert] != before[files.Cert] || len(after) != len(before) {
		t.Error("the CA was not completed")
	}
}

func TestDraftOfAnotherKeyDoesNotReplaceALostOne(t *testing.T) {
	t.Parallel()
	e := testEngine(t)
	ensure(t, e)
	files := CAFiles(e.cfg.Paths(), ServerCA)
	if _, err := createKey(draftKey(Entry{Files: files})); err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(files.Key); err != nil {
		t.Fatal(err)
	}
	if err := e.Ensure(t.Context()); err == nil || !strings.Contains(err.Error(), "is missing, but its certificate exists") {
		t.Errorf("got %v, want an error about the missing key", err)
	}
}
