package objects

import (
	"encoding/base64"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apiserver/pkg/storage/value"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/cluster/join/bundle"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/upgrade/formats/formatstest"
)

// openOld opens the snapshot of an earlier release on a machine that has only the token.
func openOld(t *testing.T, format int) *Snapshot {
	t.Helper()
	server := formatstest.Unpack(t, format, formatstest.Server)
	ring := backup.Keyring{Paths: formatstest.Machine(t, t.TempDir()).Paths(), TokenFile: server.Paths().TokenFile}
	s, err := Open(t.Context(), ring, filepath.Join(server.DataDir, formatstest.Snapshot), "")
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestAllObjectsOfEveryReleaseAreRead(t *testing.T) {
	t.Parallel()
	for _, format := range formatstest.Formats {
		s := openOld(t, format)
		all, err := s.Select(t.Context(), func(Ref) bool { return true })
		if err != nil {
			t.Fatal(err)
		}
		for _, o := range all {
			if o.Err != nil || o.GetName() != o.Name || o.GetNamespace() != o.Namespace || o.GetAPIVersion() == "apiextensions.k8s.io/v1beta1" {
				t.Errorf("format %d: %+v is %s %s/%s: %v", format, o.Ref, o.GetAPIVersion(), o.GetNamespace(), o.GetName(), o.Err)
			}
		}
		secret, err := s.Find(t.Context(), Query{Kind: "secret", Name: "precious"})
		if err != nil {
			t.Fatalf("format %d: %v", format, err)
		}
		if got, _, _ := unstructured.NestedString(secret.Object, "data", "password"); got != base64.StdEncoding.EncodeToString([]byte("swordfish")) {
			t.Errorf("format %d: the Secret contains %q", format, got)
		}
	}
}

func TestObjectsAreFoundByTheNamesOfKubectl(t *testing.T) {
	t.Parallel()
	s := openOld(t, 3)
	for _, c := range []struct{ text, namespace, want string }{
		{"svc/kubernetes", "", "service/kubernetes"},
		{"Endpoints/kubernetes", "default", "endpoints/kubernetes"},
		{"deployments.apps/coredns", "", "deployment.apps/coredns"},
		{"ns/old", "old", "namespace/old"},
		{"addon/coredns", "", "addon.kelp.io/coredns"},
		{"sa/default", "", "serviceaccount/default --namespace old"},
		{"secret/precious", "old", "has no secret/precious in namespace old"},
		{"deployment.batch/coredns", "", "has no"},
		{"secret/", "", "want KIND/NAME"},
		{"secret/default/precious", "", "want KIND/NAME"},
	} {
		var o Object
		q, err := ParseQuery(c.text, c.namespace)
		if err == nil {
			o, err = s.Find(t.Context(), q)
		}
		if err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %s", c.text, err, c.want)
		} else if err == nil && o.Entry().String() != c.want {
			t.Errorf("%s is %s, want %s", c.text, o.Entry(), c.want)
		}
	}
}

func TestOwnEncryptionNeedsItsFile(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "encryption.yaml")
	if err := os.WriteFile(file, []byte(`apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources: [{resources: [configmaps], providers: [{aesgcm: {keys: [{name: a, secret: MDEyMzQ1Njc4OWFiY2RlZg==}]}}]}]`), 0o600); err != nil {
		t.Fatal(err)
	}
	k, err := loadKeys(t.Context(), config.Paths{}, bundle.Keys{}, file)
	if err != nil {
		t.Fatal(err)
	}
	kv := &mvccpb.KeyValue{Key: []byte("/registry/configmaps/shop/a")}
	if kv.Value, err = k.transformers[0].TransformToStorage(t.Context(), []byte("plain"), value.DefaultContext(kv.Key)); err != nil {
		t.Fatal(err)
	}
	if got, err := k.decrypt(t.Context(), kv); string(got) != "plain" {
		t.Errorf("decrypted %q, %v", got, err)
	}
	if _, err := new(keys).decrypt(t.Context(), kv); !errors.Is(err, errNoKey) {
		t.Errorf("without the file: %v", err)
	}
}
