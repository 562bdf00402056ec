package settings

import (
	"context"
	"fmt"
	"maps"
	"strings"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
)

// secretsDocument contains the secret settings of the cluster, sealed, by path.
const secretsDocument = "secret-settings"

func readSecrets(ctx context.Context, documents *state.Store) (secretValues, error) {
	stored, err := state.Get[map[string][]byte](ctx, documents, secretsDocument)
	values := secretValues{}
	for path, sealed := range stored {
		plain, err := documents.Open(secretsDocument, path, sealed)
		if err != nil {
			return nil, err
		}
		values[path] = string(plain)
	}
	return values, err
}

// writeSecrets changes some secret settings. An empty value removes one.
func writeSecrets(ctx context.Context, documents *state.Store, changes secretValues) error {
	if len(changes) == 0 {
		return nil
	}
	return state.Update(ctx, documents, secretsDocument, func(stored *map[string][]byte) (err error) {
		next := map[string][]byte{}
		maps.Copy(next, *stored)
		for path, value := range changes {
			if value == "" {
				delete(next, path)
			} else if next[path], err = documents.Seal(secretsDocument, path, []byte(value)); err != nil {
				return err
			}
		}
		*stored = next
		return nil
	})
}

// Change changes settings of a cluster whose first server is lost. While that server exists, its
// configuration file sets them. Secret settings can be changed on each server that does not set them.
func Change(ctx context.Context, cfg config.Config, documents *state.Store, changes map[string][]string) error {
	secrets, others := secretValues{}, map[string][]string{}
	for path, values := range changes {
		switch {
		case !IsSharedSecret(path):
			others[path] = values
		case secretsOf(cfg.Alerts)[path] != "":
			return fmt.Errorf("this server's configuration sets %s: change it there", path)
		default:
			secrets[path] = strings.Join(values, "")
		}
	}
	cfg.Alerts = secrets.into(cfg.Alerts)
	if err := cfg.Validate(nil); err != nil && len(secrets) > 0 {
		return err
	}
	if len(others) > 0 {
		if err := changePlain(ctx, cfg, documents, others); err != nil {
			return err
		}
	}
	return writeSecrets(ctx, documents, secrets)
}
