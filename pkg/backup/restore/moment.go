package restore

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/scheme"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/backup/objects"
	"github.com/kelp-project/kelp/pkg/backup/versions"
	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/rotation"
	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/cluster/users"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/records"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

const (
	documentsKey = "/kelp/"
	clusterKey   = "/registry/namespaces/kube-system"
	// sheetDocument says for which server token a recovery sheet exists.
	sheetDocument = "recovery-sheet"
)

// position is the place of a snapshot or a datastore in the history of a cluster.
type position struct {
	cluster  string
	epoch    fencing.Epoch
	revision int64
}

// follows reports whether p is later in the same cluster. It compares no dates, because a clock can be wrong, and
// because a snapshot of outdated data has a new date. A drill is no part of the history.
func (p position) follows(earlier position) bool {
	switch {
	case p.cluster != earlier.cluster, p.epoch.Drill != nil:
		return false
	case earlier.epoch.Supersedes(p.epoch):
		return false
	case earlier.epoch.ID != "" && p.epoch.Supersedes(earlier.epoch): // a file of etcdctl has no epoch
		return true
	}
	return p.revision > earlier.revision
}

func (p position) compare(other position) int {
	return cmp.Or(cmp.Compare(p.epoch.Number, other.epoch.Number), cmp.Compare(p.revision, other.revision))
}

// moment is what a restore needs to know about the cluster at one time.
type moment struct {
	position
	documents    map[string]json.RawMessage // the content of the comparedDocuments that it has
	machines     map[string]registry.Machine
	repositories map[string]repository.Record
	volumes      map[string]*corev1.PersistentVolume
	objects      []objects.Object // claims, pods and their controllers

	sealingKeys []byte // those that have opened its snapshot
}

var comparedDocuments = []string{token.Document, token.UndoneDocument, users.Document, rotation.Document, sheetDocument}

// readMoment reads a snapshot or a datastore. It skips what it cannot decode, and the objects in namespaces that are
// not wanted. It sets only the cluster of the position.
func readMoment(keys records.Keys, wanted func(namespace string) bool) (moment, error) {
	m := moment{
		documents: map[string]json.RawMessage{}, machines: map[string]registry.Machine{},
		repositories: map[string]repository.Record{}, volumes: map[string]*corev1.PersistentVolume{},
	}
	for kv, err := range keys {
		if err != nil {
			return m, err
		}
		m.add(kv, wanted)
	}
	return m, nil
}

func (m *moment) add(kv *mvccpb.KeyValue, wanted func(namespace string) bool) {
	key := string(kv.Key)
	switch name := strings.TrimPrefix(key, documentsKey); {
	case slices.Contains(comparedDocuments, name):
		if content, err := backup.DecodeDocument[json.RawMessage](kv); err == nil {
			m.documents[name] = content
		}
	case strings.HasPrefix(key, backup.MachinesKey):
		if machine, err := backup.DecodeDocument[registry.Machine](kv); err == nil && machine.Name != "" {
			m.machines[machine.Name] = machine
		}
	case strings.HasPrefix(key, repositoriesKey):
		if record, err := backup.DecodeDocument[repository.Record](kv); err == nil {
			m.repositories[record.Name] = record
		}
	case key == clusterKey:
		var namespace corev1.Namespace
		if backup.DecodeObject(kv, &namespace) == nil {
			m.cluster = string(namespace.UID)
		}
	case strings.HasPrefix(key, volumesKey):
		var pv corev1.PersistentVolume
		if backup.DecodeObject(kv, &pv) == nil {
			m.volumes[pv.Name] = &pv
		}
	default:
		m.addObject(kv, wanted)
	}
}

func (m *moment) addObject(kv *mvccpb.KeyValue, wanted func(namespace string) bool) {
	parts := strings.Split(strings.TrimPrefix(string(kv.Key), "/registry/"), "/")
	if len(parts) != 3 {
		return
	}
	ref := objects.Ref{Resource: parts[0], Namespace: parts[1], Name: parts[2]}
	if !versions.Needs(ref) || !wanted(ref.Namespace) {
		return
	}
	typed, kind, err := scheme.Codecs.UniversalDeserializer().Decode(kv.Value, nil, nil)
	if err != nil {
		return
	}
	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(typed)
	if err != nil {
		return
	}
	o := objects.Object{Ref: ref, Unstructured: &unstructured.Unstructured{Object: content}}
	o.SetGroupVersionKind(*kind)
	o.SetManagedFields(nil) // they take most of the memory
	m.objects = append(m.objects, o)
}

// claimNamespaces returns the namespaces that have a claim.
func (m moment) claimNamespaces() map[string]bool {
	found := map[string]bool{}
	for _, o := range m.objects {
		if o.Resource == "persistentvolumeclaims" {
			found[o.Namespace] = true
		}
	}
	return found
}
