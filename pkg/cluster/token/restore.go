package token

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
)

// The names of the documents in the cluster state that KeepRevoked reads.
const (
	Document = document
	// UndoneDocument lists the IDs of the tokens that restores have removed because they were newer than the
	// snapshot. Nobody has revoked these, so the restore of a later snapshot brings them back.
	UndoneDocument = "undone-tokens"
)

// Version is the tokens of a cluster at another time than that of a snapshot.
type Version struct {
	Content json.RawMessage
	Undone  []string
	// Later is set if it is known to be newer than the snapshot. Only then is a missing token a deleted one.
	Later bool
	// Restored is set if the cluster was restored or reset in between, which may have brought back older tokens.
	Restored bool
}

// Kept is the result of KeepRevoked.
type Kept struct {
	Content json.RawMessage
	Undone  []string
	Revoked []string // the IDs of the snapshot's tokens that were deleted, rotated or used
	// RotatedServer is set if the server token is another one than in the snapshot.
	RotatedServer bool
}

// KeepRevoked returns the content of a snapshot's document without the tokens that were deleted, rotated or used
// in other versions, the oldest first. A rotated token keeps its new secret, if the sealing keys decrypt that. Other
// tokens that are newer than the snapshot are left out.
func KeepRevoked(saved json.RawMessage, others []Version, sealingKeys []byte) (k Kept, err error) {
	var before map[string]entry
	if err := json.Unmarshal(saved, &before); err != nil {
		return k, fmt.Errorf("decode tokens: %w", err)
	}
	all := maps.Clone(before)
	var newest []string
	for _, v := range others {
		var its map[string]entry
		if json.Unmarshal(v.Content, &its) != nil || its == nil || all == nil {
			continue // a damaged one knows nothing
		}
		v.revoke(all, its, sealingKeys)
		if v.Later {
			newest = slices.AppendSeq(slices.Clone(v.Undone), maps.Keys(its))
		}
	}
	for _, id := range slices.Sorted(maps.Keys(before)) {
		now, exists := all[id]
		rotated := exists && !bytes.Equal(now.hash(sealingKeys), before[id].hash(sealingKeys))
		if !exists || rotated || !now.Used.Equal(before[id].Used) {
			k.Revoked = append(k.Revoked, id)
		}
		if rotated && id == string(Server) {
			k.RotatedServer = true
		}
	}
	slices.Sort(newest)
	k.Undone = slices.DeleteFunc(slices.Compact(newest), func(id string) bool { return before[id].ID != "" || all[id].ID != "" })
	k.Content, err = json.Marshal(all)
	return k, err
}

// revoke applies to all tokens what this version knows. Its are the tokens in its content.
func (v Version) revoke(all, its map[string]entry, sealingKeys []byte) {
	for id, own := range all {
		other, exists := its[id]
		switch {
		case !exists && v.Later && !slices.Contains(v.Undone, id):
			delete(all, id)
		case exists && own.Used.IsZero():
			own.Used = other.Used
			all[id] = own
		}
	}
	for _, id := range []string{string(Server), string(Agent)} {
		own, exists := all[id]
		other := its[id]
		hash := other.hash(sealingKeys)
		if hash == nil || bytes.Equal(hash, own.hash(sealingKeys)) {
			continue
		}
		wentBack := v.Restored && other.Created.Before(own.Created)
		follows := v.Later && !wentBack
		isNewer := exists && other.Created.After(own.Created)
		if follows || isNewer {
			all[id] = other
		}
	}
}

// hash returns the hash of the secret, or nil if the keys do not decrypt it.
func (e entry) hash(sealingKeys []byte) []byte {
	var s secret
	plain, err := state.OpenWith(sealingKeys, document, e.ID, e.Sealed)
	if err != nil || json.Unmarshal(plain, &s) != nil {
		return nil
	}
	return s.Hash
}

// RestoredWithFile returns the file of the token with which a restore has opened its snapshot, if that token was rotated later.
func RestoredWithFile(p config.Paths) string { return p.TokenFile + ".restored-with" }

// TolerateConfigured lets a server start with the token in its configuration although a restore has kept the
// rotation of that token. The cluster does not accept the token.
func TolerateConfigured(cfg config.Config) error {
	t, configured, err := ServerFromConfig(cfg)
	if err != nil || !configured {
		return err
	}
	return writeFile(RestoredWithFile(cfg.Paths()), t)
}

func isTolerated(p config.Paths, configured Token) bool {
	t, exists, err := readFile(RestoredWithFile(p))
	return err == nil && exists && t.Matches(configured)
}
