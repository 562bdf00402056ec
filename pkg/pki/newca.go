package pki

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// caValidFrom returns when a new CA becomes valid. The clock can be far ahead, but the true time is
// not before kelp was built. Built is zero if it is unknown.
func caValidFrom(now, built time.Time) time.Time {
	if !built.IsZero() && built.Before(now) {
		now = built
	}
	return now.Add(-caBackdate).UTC()
}

// draftKey returns where the key of a new CA is until its certificate exists. Half a CA counts as
// damaged, so a power failure between the two files would need a person.
func draftKey(e Entry) string { return e.Files.Key + ".new" }

// createCA writes the key and the certificate of a missing CA. If it is interrupted, the CA is still
// missing, or finishCAs completes it.
func (i *issuer) createCA(e Entry) (Found, error) {
	key, err := createKey(draftKey(e))
	if err != nil {
		return Found{}, err
	}
	ca, err := i.writeCertificate(e, key)
	if err != nil {
		return Found{}, err
	}
	return ca, installDraftKey(e)
}

// withDraftKey adds the draft key to a CA without a key, if it belongs to the certificate.
func withDraftKey(e Entry, f Found) Found {
	keyMissing := f.Key == nil && f.KeyErr == nil
	if e.Usage != CA || f.Chain == nil || !keyMissing {
		return f
	}
	text, err := os.ReadFile(draftKey(e))
	if err != nil {
		return f
	}
	complete := f
	complete.Key, err = ParseKey(text)
	if err != nil || !matches(complete) {
		return f
	}
	return complete
}

// finishCAs installs the keys of the CAs whose creation was interrupted.
func finishCAs(table []Entry, found map[string]Found) error {
	for _, e := range table {
		hasDraftKey := e.Usage == CA && found[e.Name].Key != nil && !atomicfile.Exists(e.Files.Key)
		if !hasDraftKey {
			continue
		}
		if err := installDraftKey(e); err != nil {
			return err
		}
	}
	return nil
}

func installDraftKey(e Entry) error {
	if err := os.Rename(draftKey(e), e.Files.Key); err != nil {
		return fmt.Errorf("install key of CA %s: %w", e.Name, err)
	}
	return atomicfile.SyncDir(filepath.Dir(e.Files.Key))
}
