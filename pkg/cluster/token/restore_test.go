package token

import (
	"encoding/json"
	"errors"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/pki"
)

func TestRestoreKeepsTokensInvalid(t *testing.T) {
	t.Parallel()
	cfg, s := published(t)
	ctx := t.Context()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	create := func(r Record) Token {
		r.Role = Agent
		token, err := s.Create(ctx, r)
		must(err)
		return token
	}
	content := func() json.RawMessage {
		text, err := state.Get[json.RawMessage](ctx, s.documents, Document)
		must(err)
		return text
	}
	keys, err := os.ReadFile(pki.SealingFile(cfg.Paths()))
	must(err)
	restore := func(saved json.RawMessage, v Version) Kept {
		kept, err := KeepRevoked(saved, []Version{v}, keys)
		must(err)
		must(state.Put(ctx, s.documents, Document, kept.Content))
		return kept
	}
	expect := func(when string, tokens map[Token]bool) {
		for token, want := range tokens {
			r, err := s.Get(ctx, token.ID)
			if valid := err == nil && r.Check(token.Secret, time.Now()) == nil; valid != want {
				t.Errorf("%s: %s is valid: %t", when, token, valid)
			}
		}
	}
	server, deleted, once, untouched := read(t, cfg), create(Record{}), create(Record{Once: true}), create(Record{})
	first := content()
	newer := create(Record{})
	_, err = s.Rotate(ctx, Server, 0)
	must(errors.Join(err, s.Delete(ctx, deleted.ID), s.Use(ctx, once.ID, time.Now())))
	rotated, second := read(t, cfg), content()

	kept := restore(first, Version{Content: second, Later: true})
	expect("after the restore", map[Token]bool{server: false, deleted: false, once: false, newer: false, rotated: true, untouched: true})
	if want := slices.Sorted(slices.Values([]string{"server", deleted.ID, once.ID})); !slices.Equal(kept.Revoked, want) || !kept.RotatedServer {
		t.Errorf("revoked %v, want %v", kept.Revoked, want)
	}
	restore(second, Version{Content: kept.Content, Undone: kept.Undone, Later: true, Restored: true})
	expect("after the restore was undone", map[Token]bool{server: false, deleted: false, newer: true, rotated: true})
	restore(second, Version{Content: first})
	expect("on an outdated server", map[Token]bool{server: false, deleted: false, newer: true, rotated: true})
}

func TestServerStartsWithTheTokenOfItsRestore(t *testing.T) {
	t.Parallel()
	cfg, s := published(t)
	old := read(t, cfg)
	if _, err := s.Rotate(t.Context(), Server, 0); err != nil {
		t.Fatal(err)
	}
	cfg.Token = old.Text()
	if Check(cfg) == nil {
		t.Error("a rotated token was accepted without a restore")
	}
	if err := errors.Join(TolerateConfigured(cfg), Check(cfg)); err != nil {
		t.Error(err)
	}
	cfg.Token = "another"
	if Check(cfg) == nil {
		t.Error("another token was accepted")
	}
}
