package users

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"
)

// Document is the name of the document in the cluster state that KeepRevoked reads.
const Document = document

// KeepRevoked returns the content of a snapshot's document with the revocations of other versions of it, in any
// order, and the users whose revocation the snapshot lacks. Saved is nil if the snapshot has no such document.
func KeepRevoked(saved json.RawMessage, others []json.RawMessage) (_ json.RawMessage, revoked []string, _ error) {
	var r records
	if saved != nil {
		if err := json.Unmarshal(saved, &r); err != nil {
			return nil, nil, fmt.Errorf("decode revoked users: %w", err)
		}
	}
	before := maps.Clone(r.Revoked)
	for _, content := range others {
		var other records
		if json.Unmarshal(content, &other) == nil { // a damaged one knows nothing
			r.merge(other)
		}
	}
	for _, user := range slices.Sorted(maps.Keys(r.Revoked)) {
		if r.Revoked[user].After(before[user]) {
			revoked = append(revoked, user)
		}
	}
	content, err := json.Marshal(r)
	return content, revoked, err
}

// merge adds the revocations and the certificates of another version. A certificate that was issued right after a
// revocation is accepted only with its record.
func (r *records) merge(other records) {
	own := *r
	r.Certificates = nil
	for _, c := range own.Certificates {
		c.Revoked = c.Revoked || other.revokes(c, own.Revoked[c.User])
		r.Certificates = append(r.Certificates, c)
	}
	for _, c := range other.Certificates {
		if !slices.ContainsFunc(own.Certificates, c.sameAs) {
			c.Revoked = c.Revoked || own.revokes(c, other.Revoked[c.User])
			r.Certificates = append(r.Certificates, c)
		}
	}
	slices.SortStableFunc(r.Certificates, func(a, b Certificate) int { return a.Issued.Compare(b.Issued) })
	if r.Revoked == nil {
		r.Revoked = map[string]time.Time{}
	}
	for user, at := range other.Revoked {
		if at.After(r.Revoked[user]) {
			r.Revoked[user] = at
		}
	}
}

// revokes reports whether these records reject a certificate of another version, whose last revocation of that user is known.
func (r records) revokes(c Certificate, known time.Time) bool {
	if i := slices.IndexFunc(r.Certificates, c.sameAs); i >= 0 {
		return r.Certificates[i].Revoked
	}
	at := r.Revoked[c.User]
	return at.After(known) && !c.Issued.After(at)
}

func (c Certificate) sameAs(other Certificate) bool {
	return c.Key == other.Key && c.User == other.User
}
