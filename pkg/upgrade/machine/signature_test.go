package machine

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/process/bootguard"
)

const (
	someProgram = "not executable"
	// verified is the error of the first step after the verification of someProgram.
	verified = "is not a Linux executable"
)

var someSum = fmt.Sprintf("%x", sha256.Sum256([]byte(someProgram)))

// publisher is a public key with its signature of someProgram.
type publisher struct {
	base64    string
	pem       string
	signature []byte
}

func newPublisher(t *testing.T) publisher {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	der, err := x509.MarshalPKIXPublicKey(key.Public())
	if err != nil {
		t.Fatal(err)
	}
	digest := sha256.Sum256([]byte(someProgram))
	signature, err := ecdsa.SignASN1(rand.Reader, key, digest[:])
	if err != nil {
		t.Fatal(err)
	}
	text := pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: der})
	return publisher{base64: base64.StdEncoding.EncodeToString(der), pem: string(text), signature: signature}
}

// asSignedBuild sets the keys of the build. The test must not be parallel.
func asSignedBuild(t *testing.T, keys ...string) {
	builtinKeys = strings.Join(keys, ",")
	t.Cleanup(func() { builtinKeys = "" })
}

func TestSignedBuildVerifiesByDefault(t *testing.T) {
	current := newPublisher(t)
	next := newPublisher(t)
	other := newPublisher(t)
	asSignedBuild(t, current.base64, next.base64)
	for name, c := range map[string]struct {
		signature                []byte
		appended, key, sum, want string
	}{
		"signed":               {signature: current.signature, want: verified},
		"next key":             {signature: next.signature, want: verified},
		"unsigned":             {want: "kelp.sig does not exist"},
		"altered":              {signature: current.signature, appended: "!", want: "not signed with a key of this build"},
		"other key":            {signature: other.signature, want: "not signed with a key of this build"},
		"given key":            {signature: other.signature, key: other.pem, want: verified},
		"second given key":     {signature: other.signature, key: next.pem + other.pem, want: verified},
		"key saved on Windows": {signature: other.signature, key: "\ufeff" + strings.ReplaceAll(other.pem, "\n", " \r\n"), want: verified},
		"replaced key":         {signature: current.signature, key: other.pem, want: "not signed with the key in"},
		"no key in the file":   {signature: current.signature, key: "<html>", want: "key.pub: not a PEM file"},
		"given checksum":       {sum: someSum, want: verified},
		"checksum and key":     {sum: someSum, key: other.pem, want: "kelp.sig does not exist"},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHost(t)
			path := h.offer("kelp", []byte(someProgram+c.appended))
			if c.signature != nil {
				h.write(path+".sig", c.signature)
			}
			r := Request{SHA256: c.sum}
			if c.key != "" {
				r.PublicKey = filepath.Join(h.source, "key.pub")
				h.write(r.PublicKey, []byte(c.key))
			}
			for _, source := range []string{path, h.url + "/kelp"} {
				r.Source = source
				_, err := h.Prepare(t.Context(), r)
				if err == nil || !strings.Contains(err.Error(), c.want) {
					t.Errorf("from %s: %v, want %q", source, err, c.want)
				}
				if _, err := os.Stat(bootguard.Candidate(h.Running.Program)); err == nil {
					t.Errorf("from %s: the rejected program is left", source)
				}
			}
		})
	}
}

func TestRollbackNeedsNoSignature(t *testing.T) {
	asSignedBuild(t, newPublisher(t).base64)
	h := newHost(t)
	h.write(bootguard.Previous(h.Running.Program), []byte(someProgram))
	err := h.Rollback(t.Context(), time.Minute)
	if err == nil || !strings.Contains(err.Error(), verified) {
		t.Errorf("%v, want %q", err, verified)
	}
}

// Nodes trust the checksums of an Upgrade, so each one must be verified.
func TestUnsignedArchitectureGetsNoChecksum(t *testing.T) {
	p := newPublisher(t)
	asSignedBuild(t, p.base64)
	h := newHost(t)
	other := map[string]string{"amd64": "arm64", "arm64": "amd64"}[runtime.GOARCH]
	path := h.offer("kelp-"+other, []byte(someProgram))
	if _, err := h.Checksums(t.Context(), Request{Source: h.url}, someSum); !errors.Is(err, errNotSigned) {
		t.Errorf("unsigned: %v", err)
	}
	pinned := Request{Source: h.url, SHA256: someSum}
	if got, err := h.Checksums(t.Context(), pinned, someSum); err != nil || len(got) != 1 {
		t.Errorf("unsigned, with the checksum of this architecture: %v, %v", got, err)
	}
	h.write(path+".sig", p.signature)
	if got, err := h.Checksums(t.Context(), pinned, someSum); err != nil || got[other] != someSum {
		t.Errorf("signed: %v, %v", got, err)
	}
}
