package formats

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/controlplane/secretsencryption"
	"github.com/kelp-project/kelp/pkg/host/datadir"
	"github.com/kelp-project/kelp/pkg/node/labels"
	"github.com/kelp-project/kelp/pkg/upgrade/formats/formatstest"
)

func (c *cluster) checkToken(t *testing.T, file string) error {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(c.Config.DataDir, file))
	must(t, err)
	given, err := token.Parse(string(text))
	must(t, err)
	r, err := token.NewStore(c.Config, c.Documents).Get(t.Context(), given.ID)
	if err != nil {
		return err
	}
	return r.Check(given.Secret, time.Now())
}

// checkWhole checks the data that the release has stored.
func (c *cluster) checkWhole(t *testing.T) {
	t.Helper()
	if secrets := c.objects(t, "secrets/default/"); len(secrets) != 1 || string(secrets[0].(*corev1.Secret).Data["password"]) != "swordfish" {
		t.Errorf("the Secrets are %v", secrets)
	}
	for _, file := range []string{"server/token", "server/agent-token", formatstest.CreatedToken} {
		if err := c.checkToken(t, file); err != nil {
			t.Errorf("%s: %v", file, err)
		}
	}
}

// confirm confirms this version on the server, which has another name than in the fixture.
func (c *cluster) confirm(t *testing.T, format int) {
	t.Helper()
	c.Config.Node.Name = fmt.Sprint("first", format)
	must(t, Confirm(c.Config.Paths()))
}

func TestClusterStateOfEveryReleaseOpens(t *testing.T) {
	t.Parallel()
	for _, format := range formatstest.Earlier() {
		c := openCluster(t, format)
		if done, err := c.start(t); done || err != nil {
			t.Fatalf("format %d before the confirmation: complete %t, %v", format, done, err)
		}
		c.checkWhole(t)
		if got, err := c.Format(t.Context()); got != format || err != nil || !slices.Equal(c.snapshots, []int{format}) {
			t.Errorf("format %d is read as %d, %v, with snapshots of %v", format, got, err, c.snapshots)
		}
		c.confirm(t, format)
		if done, err := c.start(t); !done || err != nil {
			t.Fatalf("format %d: %v, %s", format, err, c.StatusMessage())
		}
		c.checkWhole(t)
		if got, err := c.Format(t.Context()); got != datadir.Current || err != nil {
			t.Errorf("format %d was migrated to %d, %v", format, got, err)
		}
	}
}

func TestStateMigrationSurvivesKill(t *testing.T) {
	t.Parallel()
	for writes, killed := int64(0), true; killed; writes++ {
		t.Run(fmt.Sprint(writes), func(t *testing.T) {
			killed = false
			c := openCluster(t, 1)
			c.confirm(t, 1)
			c.writesLeft.Store(writes)
			_, err := c.start(t)
			killed = err != nil && strings.Contains(err.Error(), errKilled.Error())
			c.writesLeft.Store(1 << 30)
			if done, err := c.start(t); !done || err != nil {
				t.Fatalf("the next start: complete %t, %v", done, err)
			}
			c.checkWhole(t)
			c.checkNothingOfFormat1(t)
		})
	}
}

func (c *cluster) checkNothingOfFormat1(t *testing.T) {
	t.Helper()
	for _, key := range []string{encryptionKey1, "/kelp/encryption/loaded/", "/registry/kelp.io/addons/kube-system/gateway"} {
		if found, err := c.read(t.Context(), key, clientv3.WithPrefix()); err != nil || len(found) > 0 {
			t.Errorf("%s has %d keys, %v", key, len(found), err)
		}
	}
	secrets, err := c.api.CoreV1().Secrets(metav1.NamespaceSystem).List(t.Context(), metav1.ListOptions{})
	if err != nil || len(secrets.Items) > 0 {
		t.Errorf("%d Secrets remain, %v", len(secrets.Items), err)
	}
	role, err := c.api.RbacV1().ClusterRoles().Get(t.Context(), "kelp:network", metav1.GetOptions{})
	if err != nil || strings.Contains(role.String(), "patch") {
		t.Errorf("nodes have the role %v, %v", role, err)
	}
	configured, err := registry.ImportedConfigured(t.Context(), c.Documents, "agent1")
	if err != nil || !slices.Equal(configured.Taints, []string{"old=yes:PreferNoSchedule"}) {
		t.Errorf("the agent has configured %+v, %v", configured, err)
	}
}

func TestOldFormStaysUntilAllServersAreUpgraded(t *testing.T) {
	t.Parallel()
	c := openCluster(t, 1)
	_, err := c.start(t)
	must(t, err)
	must(t, c.api.Tracker().Add(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "old", Labels: map[string]string{labels.ControlPlane: ""}}}))
	c.confirm(t, 1)
	if done, err := c.start(t); done || err != nil || !strings.HasSuffix(c.StatusMessage(), ": old") {
		t.Fatalf("complete %t, %v: %s", done, err, c.StatusMessage())
	}

	// A token that this version has deleted must not come back, and one that the old server deletes must go.
	must(t, token.NewStore(c.Config, c.Documents).Delete(t.Context(), "agent"))
	_, err = c.start(t)
	must(t, err)
	if err := c.checkToken(t, "server/agent-token"); !errors.Is(err, token.ErrNotFound) {
		t.Errorf("the token that this version deleted: %v", err)
	}
	secrets, err := secretsOfType(t.Context(), c.api, tokenType1)
	must(t, err)
	i := slices.IndexFunc(secrets, func(s corev1.Secret) bool { return string(s.Data["description"]) == "kept" })
	must(t, c.api.CoreV1().Secrets(metav1.NamespaceSystem).Delete(t.Context(), secrets[i].Name, metav1.DeleteOptions{}))
	_, err = c.start(t)
	must(t, err)
	for _, file := range []string{formatstest.CreatedToken, "server/agent-token"} {
		if err := c.checkToken(t, file); !errors.Is(err, token.ErrNotFound) {
			t.Errorf("%s after the old server deleted a token: %v", file, err)
		}
	}
}

func TestNothingIsMigratedWithoutASnapshot(t *testing.T) {
	t.Parallel()
	c := openCluster(t, 1)
	full := errors.New("the disk is full")
	c.Snapshot = func(context.Context, int) error { return full }
	c.writesLeft.Store(0)
	if err := c.Prepare(t.Context()); !errors.Is(err, full) || c.writesLeft.Load() != 0 {
		t.Errorf("%v after %d writes", err, -c.writesLeft.Load())
	}
}

func TestNewerClusterStateIsRefused(t *testing.T) {
	t.Parallel()
	c := openCluster(t, 2)
	must(t, state.Update(t.Context(), c.Documents, document, func(n *datadir.Number) error {
		*n = datadir.Number{Format: datadir.Current + 1, Kelp: "v9"}
		return nil
	}))
	c.writesLeft.Store(0)
	if err := c.Prepare(t.Context()); err == nil || !strings.Contains(err.Error(), "of kelp v9, which is newer") || c.writesLeft.Load() != 0 || len(c.snapshots) > 0 {
		t.Errorf("%v after %d writes", err, -c.writesLeft.Load())
	}
}

func TestNoKeysAreCreatedForEncryptedSecrets(t *testing.T) {
	t.Parallel()
	c := openCluster(t, 1) // without the migration, its keys are not found
	c.writesLeft.Store(0)
	err := secretsencryption.New(secretsencryption.Options{File: filepath.Join(t.TempDir(), "file"), Documents: c.Documents, Datastore: c.Datastore}).Ensure(t.Context())
	if err == nil || !strings.Contains(err.Error(), "default/precious is encrypted") {
		t.Errorf("got %v", err)
	}
}
