package restore

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/protobuf"
	"k8s.io/client-go/kubernetes/scheme"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/backup/drill"
	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/internal/records"
)

// apiEndpointKeys have the addresses of the original's API servers.
var apiEndpointKeys = []string{"/registry/services/endpoints/default/kubernetes", "/registry/endpointslices/default/kubernetes"}

// apiLeasesKey is the prefix of the keys from which the API server computes those addresses.
const apiLeasesKey = "/registry/masterleases/"

// drillKeys is the content of a drill's datastore. It differs from the snapshot before anything runs, so
// that no component ever sees a machine of the original as a member.
type drillKeys struct {
	node  string // the name of this machine
	since time.Time
}

// of returns the keys of a snapshot for the drill. Each iteration has the same result.
func (d drillKeys) of(keys records.Keys) records.Keys {
	return func(yield func(*mvccpb.KeyValue, error) bool) {
		for kv, err := range keys {
			var value []byte
			keep := false
			if err == nil {
				value, keep, err = d.value(kv)
			}
			if err != nil {
				yield(nil, err)
				return
			}
			changed := &mvccpb.KeyValue{Key: kv.Key, Value: value, CreateRevision: kv.CreateRevision, ModRevision: kv.ModRevision, Version: kv.Version, Lease: kv.Lease}
			if keep && !yield(changed, nil) {
				return
			}
		}
	}
}

// value returns the value of a key in the drill, and whether the drill has the key.
func (d drillKeys) value(kv *mvccpb.KeyValue) (value []byte, keep bool, err error) {
	switch key := string(kv.Key); {
	case strings.HasPrefix(key, nodesKey), strings.HasPrefix(key, apiLeasesKey), slices.Contains(apiEndpointKeys, key):
		return nil, false, nil
	case key == backup.MachinesKey+d.node: // it has the key of the original's machine with this name
		return nil, false, nil
	case strings.HasPrefix(key, backup.MachinesKey):
		value, err = d.evicted(kv)
		return value, true, err
	case strings.HasPrefix(key, podsKey):
		var pod corev1.Pod
		if err := backup.DecodeObject(kv, &pod); err != nil {
			return nil, false, errOpaque(err)
		}
		if !drill.Reschedule(&pod) {
			return nil, false, nil
		}
		value, err = encodeObject(&pod)
		return value, true, err
	case strings.HasPrefix(key, volumesKey):
		var pv corev1.PersistentVolume
		if err := backup.DecodeObject(kv, &pv); err != nil {
			return nil, false, errOpaque(err)
		}
		drill.Adapt(&pv, nil)
		value, err = encodeObject(&pv)
		return value, true, err
	}
	return kv.Value, true, nil
}

func errOpaque(cause error) error {
	return fmt.Errorf("a drill must read pods and PersistentVolumes to isolate them, so they must not be encrypted: %w", cause)
}

func encodeObject(o runtime.Object) ([]byte, error) {
	return runtime.Encode(protobuf.NewSerializer(scheme.Scheme, scheme.Scheme), o)
}

// evicted returns the record of a machine whose certificates the drill rejects.
func (d drillKeys) evicted(kv *mvccpb.KeyValue) ([]byte, error) {
	var doc struct {
		Version int64            `json:"version"`
		Content registry.Machine `json:"content"`
	}
	if err := json.Unmarshal(kv.Value, &doc); err != nil {
		return nil, fmt.Errorf("decode cluster state %s: %w", kv.Key, err)
	}
	doc.Content.State, doc.Content.Since, doc.Content.Silent = registry.Evicted, d.since, false
	return json.Marshal(doc)
}
