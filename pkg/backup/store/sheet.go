package store

import (
	"context"
	"fmt"
	"os"
	"path"
	"strings"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/pki"
)

const (
	// sheetDocument is the name of the sheetReceipt in the cluster state.
	sheetDocument = "recovery-sheet"
	sheetPurpose  = "recovery sheet"
)

// sheetReceipt identifies the last recovery sheet that contained the token.
type sheetReceipt struct {
	// Code authenticates the token and the place. A plain hash would help to guess a token that a user has chosen.
	Code []byte `json:"code"`
}

// SheetToken returns the server token, as a full recovery sheet contains it.
func SheetToken(p config.Paths) (string, error) {
	text, err := os.ReadFile(p.TokenFile)
	if err != nil {
		return "", fmt.Errorf("read the server token: %w", err)
	}
	return strings.TrimSpace(string(text)), nil
}

// sheetSubject returns what makes a sheet out of date when it changes. It is the same on all servers.
func sheetSubject(cfg config.Config, token string) string {
	place := path.Clean(cfg.Snapshots.SharedDir)
	switch s3 := cfg.S3; {
	case s3.Bucket != "":
		place = path.Join(strings.TrimPrefix(s3.Endpoint, "https://"), s3.Bucket, s3.Folder)
	case s3.Enabled():
		place = "Secret " + s3.AuthFrom
	}
	return token + "\n" + place
}

// RecordFullSheet records that a user has received a recovery sheet with a token, for the place of a configuration.
func RecordFullSheet(ctx context.Context, cfg config.Config, documents *state.Store, token string) error {
	keys, err := os.ReadFile(pki.SealingFile(cfg.Paths()))
	if err != nil {
		return fmt.Errorf("read sealing keys: %w", err)
	}
	code, err := pki.MAC(keys, sheetPurpose, sheetSubject(cfg, token))
	if err != nil {
		return err
	}
	return state.Put(ctx, documents, sheetDocument, sheetReceipt{Code: code})
}

// HasFullSheet reports whether a recovery sheet was made with the current token, for the current bucket or
// directory of the cluster. It works on any server.
func HasFullSheet(ctx context.Context, cfg config.Config, documents *state.Store) (bool, error) {
	receipt, err := state.Get[sheetReceipt](ctx, documents, sheetDocument)
	if err != nil || len(receipt.Code) == 0 {
		return false, err
	}
	token, err := SheetToken(cfg.Paths())
	if err != nil {
		return false, err
	}
	keys, err := os.ReadFile(pki.SealingFile(cfg.Paths()))
	if err != nil {
		return false, fmt.Errorf("read sealing keys: %w", err)
	}
	return pki.VerifyMAC(keys, sheetPurpose, sheetSubject(cfg, token), receipt.Code), nil
}
