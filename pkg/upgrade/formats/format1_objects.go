package formats

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/pki/format1"
)

// Format 1 has the cluster state in objects of kube-system.
const (
	tokenPrefix1 = "kelp-token-"
	tokenType1   = "kelp.io/token"
	settings1    = "kelp-settings"
)

// migrateObjects1 migrates the join tokens. It reads them from the API server, which alone can
// decrypt Secrets if the user has configured their encryption.
func migrateObjects1(ctx context.Context, m *Migrator, client kubernetes.Interface) error {
	return advance1(ctx, m, func(p *progress1) error {
		secrets, err := secretsOfType(ctx, client, tokenType1)
		if err != nil {
			return err
		}
		var changed []token.Hashed
		revoked, digests := p.Tokens, map[string]string{}
		for _, s := range secrets {
			id := strings.TrimPrefix(s.Name, tokenPrefix1)
			digests[id] = digest(fmt.Appendf(nil, "%q", s.Data))
			if digests[id] != p.Tokens[id] {
				t, err := token1(m, s)
				if err != nil {
					return fmt.Errorf("read token %s: %w", id, err)
				}
				changed = append(changed, t)
			}
			delete(revoked, id)
		}
		p.Tokens = digests
		return token.NewStore(m.Config, m.Documents).Import(ctx, changed, slices.Collect(maps.Keys(revoked)))
	})
}

func secretsOfType(ctx context.Context, client kubernetes.Interface, kind string) ([]corev1.Secret, error) {
	list, err := client.CoreV1().Secrets(metav1.NamespaceSystem).List(ctx, metav1.ListOptions{FieldSelector: "type=" + kind})
	if err != nil {
		return nil, fmt.Errorf("list Secrets of type %s: %w", kind, err)
	}
	return slices.DeleteFunc(list.Items, func(s corev1.Secret) bool { return string(s.Type) != kind }), nil
}

func token1(m *Migrator, s corev1.Secret) (token.Hashed, error) {
	t := token.Hashed{Salt: s.Data["salt"], Hash: s.Data["hash"], Record: token.Record{
		ID: strings.TrimPrefix(s.Name, tokenPrefix1), Role: token.Role(s.Data["role"]), Description: string(s.Data["description"]),
		Once: string(s.Data["once"]) == "true", Node: string(s.Data["node"]),
	}}
	for key, at := range map[string]*time.Time{"created": &t.Created, "expires": &t.Expires, "used": &t.Used} {
		if text := s.Data[key]; len(text) > 0 {
			if err := at.UnmarshalText(text); err != nil {
				return t, err
			}
		}
	}
	if sealed := s.Data["sealed"]; len(sealed) > 0 {
		text, err := format1.Open(m.Config.Paths(), "the cluster's own tokens", sealed, t.ID)
		t.Text = string(text)
		return t, err
	}
	return t, nil
}

// cleanState1 deletes the cluster state of format 1. It stays readable with the service-account key
// that encrypted it, also after that key was distrusted.
func cleanState1(ctx context.Context, m *Migrator, client kubernetes.Interface) error {
	if err := advance1(ctx, m, func(p *progress1) error {
		p.Cleaning = true
		return nil
	}); err != nil {
		return err
	}
	if err := errors.Join(restrictNetworkRole1(ctx, client), migrateSettings1(ctx, m, client), atomicfile.Remove(format1.RestoredKeyFile(m.Config.Paths()))); err != nil {
		return err
	}
	loaded, err := m.read(ctx, "/kelp/encryption/loaded/", clientv3.WithPrefix())
	if err := errors.Join(err, m.delete(ctx, loaded...)); err != nil {
		return err
	}
	for _, kind := range []string{"kelp.io/node-binding", "kelp.io/" + sharedKeys1, tokenType1} {
		secrets, err := secretsOfType(ctx, client, kind)
		if err != nil {
			return err
		}
		for _, s := range secrets {
			if err := client.CoreV1().Secrets(s.Namespace).Delete(ctx, s.Name, metav1.DeleteOptions{}); err != nil && !apierrors.IsNotFound(err) {
				return fmt.Errorf("delete Secret %s: %w", s.Name, err)
			}
		}
	}
	for _, key := range []string{serverKeysKey1, encryptionKey1} {
		found, err := m.read(ctx, key)
		if err := errors.Join(err, m.delete(ctx, found...)); err != nil {
			return err
		}
	}
	return nil
}

// migrateSettings1 replaces the ConfigMap with the cluster's settings. Usually the first server has
// written them from its configuration by now, but that server may be lost.
func migrateSettings1(ctx context.Context, m *Migrator, client kubernetes.Interface) error {
	configMaps := client.CoreV1().ConfigMaps(metav1.NamespaceSystem)
	old, err := configMaps.Get(ctx, settings1, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil
	} else if err != nil {
		return fmt.Errorf("read ConfigMap %s: %w", settings1, err)
	}
	var values map[string][]string
	if json.Unmarshal([]byte(old.Data["settings.json"]), &values) == nil { // servers have ignored an invalid one
		if err := state.Update(ctx, m.Documents, "settings", func(current *map[string][]string) error {
			if len(*current) == 0 {
				*current = values
			}
			return nil
		}); err != nil {
			return err
		}
	}
	if err := configMaps.Delete(ctx, settings1, metav1.DeleteOptions{}); err != nil && !apierrors.IsNotFound(err) {
		return fmt.Errorf("delete ConfigMap %s: %w", settings1, err)
	}
	return nil
}

// restrictNetworkRole1 removes the right to change Nodes, and the user that every machine with
// format 1 has a certificate for. The API server only adds to its roles.
func restrictNetworkRole1(ctx context.Context, client kubernetes.Interface) error {
	const name = "kelp:network"
	role, err := client.RbacV1().ClusterRoles().Get(ctx, name, metav1.GetOptions{})
	binding, bindingErr := client.RbacV1().ClusterRoleBindings().Get(ctx, name, metav1.GetOptions{})
	if err := errors.Join(err, bindingErr); err != nil {
		return fmt.Errorf("read role %s: %w", name, err)
	}
	for i, r := range role.Rules {
		role.Rules[i].Verbs = slices.DeleteFunc(r.Verbs, func(verb string) bool { return verb == "patch" })
	}
	role.Rules = slices.DeleteFunc(role.Rules, func(r rbacv1.PolicyRule) bool { return len(r.Verbs) == 0 })
	binding.Subjects = slices.DeleteFunc(binding.Subjects, func(s rbacv1.Subject) bool { return s.Name == "system:kelp:network" })
	_, err = client.RbacV1().ClusterRoles().Update(ctx, role, metav1.UpdateOptions{})
	_, bindingErr = client.RbacV1().ClusterRoleBindings().Update(ctx, binding, metav1.UpdateOptions{})
	if err := errors.Join(err, bindingErr); err != nil {
		return fmt.Errorf("update role %s: %w", name, err)
	}
	return nil
}
