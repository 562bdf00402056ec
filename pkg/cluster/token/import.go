package token

import "context"

// Hashed is a token that an earlier format has stored, with the same hash of its secret.
type Hashed struct {
	Record
	Salt, Hash []byte
	Text       string // only of a default token
}

// Import adds tokens or replaces those with their IDs, and deletes the revoked ones. A token that
// was used stays so.
func (s *Store) Import(ctx context.Context, tokens []Hashed, revoked []string) error {
	return s.update(ctx, func(all map[string]entry) (err error) {
		for _, id := range revoked {
			delete(all, id)
		}
		for _, t := range tokens {
			r := t.Record
			r.secret = secret{Salt: t.Salt, Hash: t.Hash, Token: t.Text}
			if used := all[r.ID].Used; !used.IsZero() {
				r.Used = used
			}
			if all[r.ID], err = s.seal(r); err != nil {
				return err
			}
		}
		return nil
	})
}
