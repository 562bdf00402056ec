package store

import (
	"encoding/base64"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/kelp-project/kelp/pkg/config"
)

// The Secret is that of the documentation of k3s.
func TestSecretOfK3s(t *testing.T) {
	t.Parallel()
	s := &objectStore{keys: []string{"one/kelp-one-20251124t000001z" + Compressed}}
	store := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.Contains(r.Header.Get("Authorization"), "Credential=backup/") || !strings.Contains(r.Header.Get("Authorization"), "/eu-1/") || !strings.HasPrefix(r.URL.Path, "/k3s/") {
			t.Errorf("%s with %s", r.URL, r.Header.Get("Authorization"))
		}
		s.ServeHTTP(w, r)
	}))
	defer store.Close()
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: store.Certificate().Raw})
	for name, data := range map[string]map[string]string{
		"text":            {"etcd-s3-endpoint-ca": string(ca)},
		"base64":          {"etcd-s3-endpoint-ca": base64.StdEncoding.EncodeToString(ca)},
		"ConfigMap":       {"etcd-s3-endpoint-ca-name": "ca"},
		"no verification": {"etcd-s3-skip-ssl-verify": "true"},
	} {
		secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "k3s-etcd-snapshot-s3-config", Namespace: "kube-system"}, Data: map[string][]byte{}}
		for key, value := range map[string]string{
			"etcd-s3-endpoint": strings.TrimPrefix(store.URL, "https://"), "etcd-s3-endpoint-ca": "", "etcd-s3-endpoint-ca-name": "", "etcd-s3-skip-ssl-verify": "false",
			"etcd-s3-access-key": "backup", "etcd-s3-secret-key": "secret", "etcd-s3-bucket": "k3s", "etcd-s3-folder": "one", "etcd-s3-region": "eu-1",
			"etcd-s3-insecure": "false", "etcd-s3-timeout": "5m", "etcd-s3-proxy": "", "etcd-s3-retention": "7",
		} {
			secret.Data[key] = []byte(value)
		}
		for key, value := range data {
			secret.Data[key] = []byte(value)
		}
		client := fake.NewClientset(secret, &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "ca", Namespace: "kube-system"}, Data: map[string]string{"ca.crt": string(ca)}})
		cfg := config.Default().S3
		cfg.AuthFrom = secret.Name
		b, err := OpenBucket(t.Context(), cfg, func() (kubernetes.Interface, error) { return client, nil })
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if list, err := b.List(t.Context()); err != nil || len(list) != 1 {
			t.Errorf("%s: listed %v, %v", name, list, err)
		}
		if b.cfg.Retain != 7 || time.Duration(b.cfg.Timeout) != 5*time.Minute {
			t.Errorf("%s: settings %+v", name, b.cfg)
		}
	}
}
