package rotation

import (
	"encoding/json"
	"strconv"

	"github.com/kelp-project/kelp/pkg/pki"
)

// Document is the name of the document in the cluster state that LaterKeys reads.
const Document = document

// LaterKeys returns the CAs and keys in the content of a later document, if the sealing keys decrypt them and they
// are of a newer generation than those in the saved content. That is nil for a cluster without a rotation.
func LaterKeys(saved, later json.RawMessage, sealingKeys []byte) (k pki.SharedKeys, found bool) {
	var old, g generation
	if saved != nil && json.Unmarshal(saved, &old) != nil {
		return k, false
	}
	if json.Unmarshal(later, &g) != nil || g.Number <= old.Number {
		return k, false
	}
	aead, err := pki.SealingCipherOf(sealingKeys, document)
	if err != nil {
		return k, false
	}
	text, err := aead.Open(nil, nil, g.Sealed, []byte(strconv.Itoa(g.Number)))
	if err != nil {
		return k, false
	}
	err = json.Unmarshal(text, &k)
	return k, err == nil
}
