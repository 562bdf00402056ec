package scenario

import (
	"context"
	"errors"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// OwnedManifest has objects with user data: a PersistentVolumeClaim and its namespace.
const OwnedManifest = `
apiVersion: v1
kind: Namespace
metadata: {name: owned}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: data, namespace: owned}
data: {orders: all of them}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data, namespace: owned}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
`

// ownedObjects returns the UIDs of the objects in OwnedManifest. It returns an error if one of them
// does not exist or is being deleted.
func (s *Server) ownedObjects(ctx context.Context) (string, error) {
	const identity = " -o 'jsonpath={.metadata.uid}{.metadata.deletionTimestamp} '"
	out, err := s.Shell(ctx, hosts.KelpPath+" kubectl get namespace/owned"+identity+" && "+
		hosts.KelpPath+" kubectl -n owned get configmap/data"+identity+" && "+
		hosts.KelpPath+" kubectl -n owned get persistentvolumeclaim/data"+identity)
	if err == nil && ContainsFold(out, "Z ") { // as in 2026-01-02T03:04:05Z
		err = errors.New("an object is being deleted: " + out)
	}
	return out, err
}

// AwaitOwnedObjects waits until the objects in OwnedManifest exist.
func (s *Server) AwaitOwnedObjects(t *testing.T) (identities string) {
	t.Helper()
	hosts.Eventually(t, Soon, "the objects of the manifest exist", func(ctx context.Context) (err error) {
		identities, err = s.ownedObjects(ctx)
		return err
	})
	return identities
}

// DeleteOwnedManifest deletes the manifest on the server that has it, and waits until its objects
// are deleted.
func (s *Server) DeleteOwnedManifest(t *testing.T) {
	t.Helper()
	s.MustShell(t, "rm "+ManifestsDir+"/owned.yaml")
	hosts.Eventually(t, PodUp, "the objects of the deleted manifest are deleted", func(ctx context.Context) error {
		out, err := s.Kubectl(ctx, "get", "namespace", "owned", "--ignore-not-found")
		if err == nil && out != "" {
			err = errors.New(out)
		}
		return err
	})
}

// CheckOwnedObjects fails the test unless the objects are unchanged after this server has pruned
// other objects twice.
func (s *Server) CheckOwnedObjects(t *testing.T, identities string) {
	t.Helper()
	for range 2 {
		s.MustWriteFile(t, ManifestsDir+"/pruned.yaml", ConfigMap("pruned", "a"))
		s.AwaitValue(t, Soon, "pruned", "a")
		s.MustShell(t, "rm "+ManifestsDir+"/pruned.yaml")
		s.AwaitValue(t, Soon, "pruned", "")
	}
	if now := s.AwaitOwnedObjects(t); now != identities {
		t.Errorf("objects of another server's manifest were deleted: the UIDs were %s and are %s", identities, now)
	}
}
