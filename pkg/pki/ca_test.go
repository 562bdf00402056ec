package pki

import (
	"crypto/x509"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

// rotated returns the next generation of an engine's shared keys.
func rotated(t *testing.T, e *Engine, given map[string]Pair) SharedKeys {
	t.Helper()
	have, err := ReadSharedKeys(e.cfg.Paths())
	if err != nil {
		t.Fatal(err)
	}
	next, err := have.Rotate(given, e.now())
	if err != nil {
		t.Fatal(err)
	}
	return next
}

// later returns an engine for the same files whose clock is ahead.
func later(e *Engine, by time.Duration) *Engine {
	other := New(e.cfg)
	other.now = func() time.Time { return time.Now().Add(by) }
	return other
}

func roots(t *testing.T, certs ...*x509.Certificate) *x509.CertPool {
	t.Helper()
	pool := x509.NewCertPool()
	for _, c := range certs {
		pool.AddCert(c)
	}
	return pool
}

// accepts returns an error if a client that trusts only the roots rejects a leaf certificate.
func accepts(pool *x509.CertPool, leaf []*x509.Certificate) error {
	intermediates := x509.NewCertPool()
	for _, c := range leaf[1:] {
		intermediates.AddCert(c)
	}
	_, err := leaf[0].Verify(x509.VerifyOptions{Roots: pool, Intermediates: intermediates, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}, CurrentTime: time.Now().Add(3 * time.Hour)})
	return err
}

func TestClientsOfOldCAAcceptNewCertificates(t *testing.T) {
	t.Parallel()
	e := testEngine(t)
	ensure(t, e)
	first, err := Read(e.table)
	if err != nil {
		t.Fatal(err)
	}
	for n := 1; n <= 2; n++ {
		e := later(e, time.Duration(n)*time.Hour)
		if err := e.Adopt(t.Context(), rotated(t, e, nil)); err != nil {
			t.Fatal(err)
		}
	}
	now, err := Read(e.table)
	if err != nil {
		t.Fatal(err)
	}
	for _, entry := range e.table {
		if entry.Usage == CA {
			continue
		}
		before, after := first[entry.Signer].Chain[0], now[entry.Signer].Chain
		if entry.Signer != "" && before.Equal(after[0]) {
			t.Fatalf("CA %s was not replaced", entry.Signer)
		}
		for name, trusted := range map[string]*x509.CertPool{"the first CA": roots(t, before), "the newest CA": roots(t, after[0]), "the CA file": roots(t, after...)} {
			if err := accepts(trusted, now[entry.Name].Chain); err != nil {
				t.Errorf("clients that trust %[2]s reject %[1]s: %[3]v", entry.Name, name, err)
			}
		}
		// A machine that was stopped still has a certificate of the first CA.
		if err := accepts(roots(t, after...), first[entry.Name].Chain); err != nil {
			t.Errorf("%s of the first CA is rejected: %v", entry.Name, err)
		}
		if err := accepts(roots(t, after[0]), first[entry.Name].Chain); err == nil {
			t.Errorf("%s of the first CA is accepted by clients that trust only the newest CA", entry.Name)
		}
	}
	history := caHistory(now[ServerCA].Chain)
	if len(history) != 3 || !FirstCA(now[ServerCA].Chain).Equal(first[ServerCA].Chain[0]) {
		t.Errorf("the history has %d CAs, from %s", len(history), history[len(history)-1].Subject)
	}
	if have, err := ReadSharedKeys(e.cfg.Paths()); err != nil || have.Generation != 2 {
		t.Errorf("generation %d, %v", have.Generation, err)
	}
	if plan, err := Plan(e.table, now, time.Now().Add(3*time.Hour)); err != nil || len(plan) != 0 {
		t.Errorf("still due: %s, %v", describe(plan), err)
	}
	for _, name := range signers {
		text, err := os.ReadFile(SigningFiles(e.cfg.Paths(), name).Cert)
		if err != nil {
			t.Fatal(err)
		}
		if chain, err := ParseChain(text); err != nil || len(chain) != 1 || !chain[0].Equal(now[name].Chain[0]) {
			t.Errorf("the controller manager cannot sign with %s: %d certificates, %v", name, len(chain), err)
		}
	}
}

func TestTrustedCAsIgnoresForeignCAs(t *testing.T) {
	t.Parallel()
	e, foreign := testEngine(t), testEngine(t)
	ensure(t, e)
	ensure(t, foreign)
	own, err := Read(e.table)
	if err != nil {
		t.Fatal(err)
	}
	other, err := Read(foreign.table)
	if err != nil {
		t.Fatal(err)
	}
	next := rotated(t, later(e, time.Hour), nil)
	after, err := ParseChain(next.Pairs[ServerCA].Cert)
	if err != nil {
		t.Fatal(err)
	}
	ours, evil := own[ServerCA].Chain[0], other[ServerCA].Chain[0]
	hash := CAHash(ours)
	for name, c := range map[string]struct {
		chain []*x509.Certificate
		want  []*x509.Certificate
	}{
		"itself":                               {[]*x509.Certificate{ours}, []*x509.Certificate{ours}},
		"the new CA":                           {after, []*x509.Certificate{after[0], ours}},
		"foreign CA after it":                  {[]*x509.Certificate{ours, evil}, []*x509.Certificate{ours}},
		"foreign CA before it":                 {[]*x509.Certificate{evil, ours}, nil},
		"foreign CA before a cross-signed one": {[]*x509.Certificate{evil, after[1], ours}, nil},
		"foreign CA after the new CA":          {slices.Concat(after, []*x509.Certificate{evil}), []*x509.Certificate{after[0], ours}},
		"foreign CA alone":                     {[]*x509.Certificate{evil}, nil},
		"none":                                 {nil, nil},
	} {
		want := ""
		if c.want != nil {
			want = string(pemChain(c.want))
		}
		if got := string(TrustedCAs(c.chain, hash)); got != want {
			t.Errorf("%s: trusts\n%s", name, got)
		}
	}
}

func TestRotateToUserProvidedCA(t *testing.T) {
	t.Parallel()
	e := testEngine(t)
	ensure(t, e)
	first, err := Read(e.table)
	if err != nil {
		t.Fatal(err)
	}
	files := Files{Cert: filepath.Join(t.TempDir(), "ca.crt"), Key: filepath.Join(t.TempDir(), "ca.key")}
	root, intermediate := rsaCA(t, files)
	given, err := ReadPair(files)
	if err != nil {
		t.Fatal(err)
	}
	if err := e.Adopt(t.Context(), rotated(t, e, map[string]Pair{ServerCA: given})); err != nil {
		t.Fatal(err)
	}
	now, err := Read(e.table)
	if err != nil {
		t.Fatal(err)
	}
	if !now[ServerCA].Chain[0].Equal(intermediate) {
		t.Fatalf("the CA is %s", now[ServerCA].Chain[0].Subject)
	}
	for name, trusted := range map[string]*x509.Certificate{"the given root": root, "the first CA": first[ServerCA].Chain[0]} {
		intermediates := x509.NewCertPool()
		for _, c := range now[APIServer].Chain[1:] {
			intermediates.AddCert(c)
		}
		if _, err := now[APIServer].Chain[0].Verify(x509.VerifyOptions{Roots: roots(t, trusted), Intermediates: intermediates, DNSName: "kubernetes"}); err != nil {
			t.Errorf("client that trusts %s: %v", name, err)
		}
	}
}

func TestRotateRejectsInvalidCA(t *testing.T) {
	t.Parallel()
	e, other := testEngine(t), testEngine(t)
	ensure(t, e)
	ensure(t, other)
	have, err := ReadSharedKeys(e.cfg.Paths())
	if err != nil {
		t.Fatal(err)
	}
	theirs, err := ReadSharedKeys(other.cfg.Paths())
	if err != nil {
		t.Fatal(err)
	}
	leaf, err := ReadPair(FilesOf(e.cfg.Paths(), APIServer))
	if err != nil {
		t.Fatal(err)
	}
	own := have.Pairs[ServerCA]
	for name, c := range map[string]struct {
		given Pair
		now   time.Time
		want  string
	}{
		"no certificate":     {Pair{Key: own.Key}, time.Now(), "contains no certificate"},
		"no key":             {Pair{Cert: own.Cert}, time.Now(), "contains no private key"},
		"another CA's key":   {Pair{Cert: theirs.Pairs[ClientCA].Cert, Key: own.Key}, time.Now(), "key does not match certificate"},
		"a leaf":             {leaf, time.Now(), "not a CA certificate"},
		"the current CA":     {own, time.Now(), "has the same key as the current CA"},
		"expired current CA": {theirs.Pairs[EtcdCA], time.Now().Add(20 * 365 * day), "CA server-ca expired"},
	} {
		_, err := rotateCA(ServerCA, own, &c.given, c.now)
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestInterruptedAdoptionIsCompleted(t *testing.T) {
	t.Parallel()
	for written := range 2*len(CANames) + 1 {
		e := testEngine(t)
		ensure(t, e)
		next := rotated(t, later(e, time.Hour), nil)
		if err := e.startAdoption(next); err != nil {
			t.Fatal(err)
		}
		for i := range written { // before it was killed
			name := CANames[i/2]
			path, text := CAFiles(e.cfg.Paths(), name).Key, next.Pairs[name].Key
			if i%2 == 1 {
				path, text = CAFiles(e.cfg.Paths(), name).Cert, next.Pairs[name].Cert
			}
			if err := os.WriteFile(path, text, keyMode); err != nil {
				t.Fatal(err)
			}
		}
		found, err := Read(e.table)
		if err == nil {
			_, err = Plan(e.table, found, time.Now().Add(2*time.Hour))
		}
		if err != nil {
			t.Errorf("killed after %d files, the checks before a start fail: %v", written, err)
		}
		if err := later(e, 2*time.Hour).Ensure(t.Context()); err != nil {
			t.Fatal(err)
		}
		have, err := ReadSharedKeys(e.cfg.Paths())
		if err != nil || have.Generation != 1 || !reflect.DeepEqual(have.Pairs, next.Pairs) {
			t.Errorf("killed after %d files: generation %d, %v", written, have.Generation, err)
		}
		if _, err := os.Stat(filepath.Join(e.cfg.Paths().TLS, nextFile)); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("the adoption is incomplete: %v", err)
		}
		if err := later(e, 2*time.Hour).Adopt(t.Context(), next); err != nil {
			t.Errorf("adopting it again: %v", err)
		}
	}
}
