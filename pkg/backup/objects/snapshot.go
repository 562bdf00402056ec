package objects

import (
	"cmp"
	"context"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
)

// Snapshot is an authenticated snapshot.
type Snapshot struct {
	*snapshotfile.Snapshot
	keys keys
}

// Open verifies a snapshot. UserEncryption is the path of the user's own EncryptionConfiguration, or "".
func Open(ctx context.Context, ring backup.Keyring, file, userEncryption string) (*Snapshot, error) {
	s, bundled, err := ring.Decrypt(file)
	if err == nil {
		bundled, err = ring.Authenticate(s, bundled)
	}
	if err != nil {
		return nil, err
	}
	k, err := loadKeys(ctx, ring.Paths, bundled, userEncryption)
	return &Snapshot{s, k}, err
}

// VolumeSet returns the name of the backups of volumes that belong to the snapshot, or "".
func (s *Snapshot) VolumeSet() string {
	if s.Volumes == nil {
		return ""
	}
	return s.Volumes.Name
}

// Object is an object in a snapshot.
type Object struct {
	Ref
	*unstructured.Unstructured
	// Err is why it cannot be decrypted or decoded. Then it has only its names.
	Err error
}

// Entry returns the names of the object.
func (o Object) Entry() Entry {
	return Entry{o.GetAPIVersion(), cmp.Or(o.GetKind(), o.Resource), o.Namespace, o.Name}
}

// GroupVersionResource returns where the API serves the object.
func (o Object) GroupVersionResource() schema.GroupVersionResource {
	return o.GroupVersionKind().GroupVersion().WithResource(o.Resource)
}

// Select returns the wanted objects, in the order of their keys.
func (s *Snapshot) Select(ctx context.Context, wanted func(Ref) bool) (list []Object, err error) {
	err = s.each(ctx, wanted, func(o Object) { list = append(list, o) })
	return list, err
}

func (s *Snapshot) each(ctx context.Context, wanted func(Ref) bool, take func(Object)) error {
	keys := s.keys
	for kv, err := range s.Keys() {
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		ref, isObject := ParseKey(string(kv.Key))
		if !isObject {
			keys.learn(kv) // the cluster state precedes the objects
			continue
		}
		if !wanted(ref) {
			continue
		}
		o := Object{Ref: ref, Unstructured: &unstructured.Unstructured{}}
		var plain []byte
		if plain, o.Err = keys.decrypt(ctx, kv); o.Err == nil {
			o.Object, o.Err = decode(ref.Group, plain)
		}
		if o.Err != nil {
			o.SetGroupVersionKind(builtInKinds()[ref.Resource])
		}
		take(o)
	}
	return nil
}
