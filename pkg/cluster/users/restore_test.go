package users

import (
	"crypto/x509"
	"encoding/json"
	"slices"
	"testing"
	"time"
)

func TestRestoreKeepsRevocationsInAnyOrder(t *testing.T) {
	t.Parallel()
	now := time.Now()
	var r records
	var versions []json.RawMessage
	save := func() {
		content, _ := json.Marshal(r)
		versions = append(versions, content)
	}
	old, next, bob := certificate("alice", "old", now), certificate("alice", "next", now), certificate("bob", "bob", now)
	r.add(old, "", now)
	r.add(bob, "", now)
	save()
	r.revoke("alice", now)
	save()
	r.add(next, "", now)
	save()
	for name, c := range map[string]struct {
		saved   json.RawMessage
		others  []json.RawMessage
		revoked []string
	}{
		"oldest first":       {versions[0], versions[1:], []string{"alice"}},
		"newest first":       {versions[0], []json.RawMessage{versions[2], []byte("damaged"), versions[1], versions[0]}, []string{"alice"}},
		"without a document": {nil, versions, []string{"alice"}},
		"only earlier ones":  {versions[2], versions[:2], nil},
	} {
		content, revoked, err := KeepRevoked(c.saved, c.others)
		var got records
		if err != nil || json.Unmarshal(content, &got) != nil || !slices.Equal(revoked, c.revoked) {
			t.Fatalf("%s: revoked %v, %v", name, revoked, err)
		}
		for certificate, want := range map[*x509.Certificate]bool{old: false, certificate("alice", "unlisted", now): false, next: true, bob: true} {
			if got.accepts(certificate) != want {
				t.Errorf("%s: the key %s is accepted: %t", name, certificate.RawSubjectPublicKeyInfo, !want)
			}
		}
	}
}
