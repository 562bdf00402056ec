package formats

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/kubernetes/scheme"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/controlplane/secretsencryption"
	"github.com/kelp-project/kelp/pkg/pki/format1"
)

// Keys of the datastore in format 1. Every cluster has at least one of them.
const (
	encryptionKey1  = "/kelp/encryption/state"
	serverKeysKey1  = "/kelp/" + sharedKeys1 // only in an external datastore
	serverTokenKey1 = "/registry/secrets/kube-system/" + tokenPrefix1 + "server"

	sharedKeys1 = "authorities"
)

// progressDocument1 contains progress1.
const progressDocument1 = document + "/1"

// progress1 records what was migrated from format 1. The previous version can still change it, on
// another server or after a rollback. Only then it is migrated again: otherwise that would undo the
// changes of this version.
type progress1 struct {
	Objects    bool              `json:"objects,omitempty"`    // Addons and Nodes were migrated
	Encryption string            `json:"encryption,omitempty"` // digest of the migrated keys
	Tokens     map[string]string `json:"tokens,omitempty"`     // digest of each migrated token, by ID
	Cleaning   bool              `json:"cleaning,omitempty"`   // the old form is being deleted
}

func digest(text []byte) string { return fmt.Sprintf("%x", sha256.Sum256(text)) }

// advance1 calls step with the progress, and stores its changes.
func advance1(ctx context.Context, m *Migrator, step func(*progress1) error) error {
	return state.Update(ctx, m.Documents, progressDocument1, func(p *progress1) error {
		if p.Cleaning {
			return nil
		}
		return step(p)
	})
}

func migrateState1(ctx context.Context, m *Migrator) error {
	return advance1(ctx, m, func(p *progress1) (err error) {
		if !p.Objects {
			if err := releaseAddons1(ctx, m); err != nil {
				return err
			}
			if err := migrateLabels1(ctx, m); err != nil {
				return err
			}
		}
		p.Objects = true
		p.Encryption, err = migrateEncryption1(ctx, m, p.Encryption)
		return err
	})
}

var stages1 = map[secretsencryption.Stage]secretsencryption.Stage{
	"settled": secretsencryption.Idle, "spreading": secretsencryption.Distributing, "rewriting": secretsencryption.Reencrypting,
}

// migrateEncryption1 migrates the keys of Secrets unless they have a digest, and returns theirs.
func migrateEncryption1(ctx context.Context, m *Migrator, migrated string) (string, error) {
	found, err := m.read(ctx, encryptionKey1)
	if err != nil || len(found) == 0 || digest(found[0].Value) == migrated {
		return migrated, err
	}
	var s secretsencryption.State // with the same fields
	if err := json.Unmarshal(found[0].Value, &s); err != nil {
		return "", fmt.Errorf("decode encryption keys: %w", err)
	}
	stage, known := stages1[s.Stage]
	if !known {
		return "", fmt.Errorf("decode encryption keys: unknown stage %q", s.Stage)
	}
	s.Stage = stage
	return digest(found[0].Value), secretsencryption.Import(ctx, m.Documents, s, func(k secretsencryption.Key) ([]byte, error) {
		return format1.Open(m.Config.Paths(), "the keys of Secrets", k.Sealed, k.Name)
	})
}

// releaseAddons1 deletes the Addons of the user's manifests whose names a packaged one has now. It
// would prune their objects.
func releaseAddons1(ctx context.Context, m *Migrator) error {
	for _, file := range reservedSince1() {
		found, err := m.read(ctx, "/registry/kelp.io/addons/kube-system/"+strings.TrimSuffix(file, ".yaml"))
		if err != nil {
			return err
		}
		if err := m.delete(ctx, found...); err != nil {
			return err
		}
	}
	return nil
}

// migrateLabels1 copies to the registry which labels and taints of each Node come from the
// configuration of its machine. Format 1 has them in an annotation.
func migrateLabels1(ctx context.Context, m *Migrator) error {
	found, err := m.read(ctx, "/registry/minions/", clientv3.WithPrefix())
	if err != nil {
		return err
	}
	for _, kv := range found {
		// A Node that cannot be decoded was encrypted by the user. Its taints count as an administrator's.
		var node corev1.Node
		if _, _, err := scheme.Codecs.UniversalDeserializer().Decode(kv.Value, nil, &node); err != nil {
			continue
		}
		configured := registry.Configured{Node: node.UID}
		if json.Unmarshal([]byte(node.Annotations["kelp.io/configured"]), &configured.Settings) != nil {
			continue
		}
		if err := registry.ImportConfigured(ctx, m.Documents, node.Name, configured); err != nil {
			return err
		}
	}
	return nil
}
