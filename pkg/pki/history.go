package pki

import (
	"github.com/kelp-project/kelp/pkg/config"
)

// ServerCAHashes returns the hash of the CA that signs the certificates of servers, and those of the
// CAs that it has replaced and that this machine still trusts.
func ServerCAHashes(p config.Paths) (current string, replaced []string, err error) {
	chain, err := readServerCA(p)
	if err != nil {
		return "", nil, err
	}
	for _, old := range caHistory(chain)[1:] {
		replaced = append(replaced, CAHash(old))
	}
	return CAHash(chain[0]), replaced, nil
}
