package server

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"strings"
	"testing"

	certutil "k8s.io/client-go/util/cert"
)

// inputFile is a valid input of a start. $DIR in its text stands for the directory of all inputs.
type inputFile struct {
	name, text string
	// optional is set if the user may delete the file.
	optional bool
	// mayBeEmpty is set if an empty file is a valid configuration without settings.
	mayBeEmpty bool
	// opaque is set if the file has no keys and types.
	opaque bool
	// untyped is set if only another program can tell a wrong value.
	untyped bool
	// anyPrefix is set if each beginning of the file is valid, too.
	anyPrefix bool
	// defaultedKeys have the same value if they are left out.
	defaultedKeys []string
}

const allSettings = `kubelet:
  configDir: $DIR/kubelet.conf.d
containerd:
  configDir: $DIR/containerd.conf.d
  registries: $DIR/registries.yaml
tokenFile: $DIR/token
datastore:
  endpoint: https://127.0.0.1:2379
  caFile: $DIR/datastore-ca.crt
  certFile: $DIR/datastore.crt
  keyFile: $DIR/datastore.key
s3:
  bucket: backups
  credentialsFile: $DIR/s3-credentials
  caFile: $DIR/s3-ca.crt
updates:
  publicKeyFile: $DIR/publisher.pem
gateway:
  acme:
    caFile: $DIR/acme-ca.crt
    dns:
      provider: hook
      hook: $DIR/hook
args:
  apiserver:
  - audit-policy-file=$DIR/audit.yaml
  - audit-webhook-config-file=$DIR/webhook.yaml
  - admission-control-config-file=$DIR/admission.yaml
  - enable-admission-plugins=EventRateLimit
  - authentication-config=$DIR/authentication.yaml
  - authorization-config=$DIR/authorization.yaml
  - token-auth-file=$DIR/tokens.csv
  - encryption-provider-config=$DIR/encryption.yaml
  - tracing-config-file=$DIR/tracing.yaml
  - tls-sni-cert-key=$DIR/sni.crt,$DIR/sni.key
  scheduler:
  - config=$DIR/scheduler.yaml
`

// inputFiles returns a file for each kind of input.
func inputFiles(t *testing.T) []inputFile {
	t.Helper()
	chain, key, err := certutil.GenerateSelfSignedCertKey("example.test", nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	const end = "-----END CERTIFICATE-----\n"
	certificate, _, _ := strings.Cut(string(chain), end)
	publisher, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	encoded, err := x509.MarshalPKIXPublicKey(publisher.Public())
	if err != nil {
		t.Fatal(err)
	}
	const ofAPI = "apiVersion: apiserver.config.k8s.io/v1\nkind: "
	files := []inputFile{
		{name: "config.yaml", text: "log:\n  level: warn\napi:\n  httpsPort: 6443\n", optional: true, mayBeEmpty: true},
		{name: "config.yaml.d/node.yaml", text: "kubelet-arg:\n- max-pods=50\ndisableTimerSlack: true\n", optional: true, mayBeEmpty: true},
		{name: "kelp.env", text: "KELP_ENABLE_PPROF=true\nKELP_PODS_PER_SHIM=12\n", optional: true, mayBeEmpty: true},
		{name: "kubelet.conf.d/a.conf", text: "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\nimageMinimumGCAge: 30s\npodPidsLimit: 4096\n", optional: true},
		{name: "containerd.conf.d/a.toml", text: "version = 3\n[plugins.'io.containerd.cri.v1.images']\nmax_concurrent_downloads = 5\n", optional: true, mayBeEmpty: true},
		{name: "registries.yaml", text: "mirrors:\n  docker.io:\n    endpoint:\n    - https://mirror.example.test\nconfigs:\n  mirror.example.test:\n    tls:\n      ca_file: $DIR/registry-ca.crt\n", optional: true, mayBeEmpty: true},
		{name: "data/agent/static-pods/web.yaml", text: "apiVersion: v1\nkind: Pod\nmetadata:\n  name: web\nspec:\n  hostNetwork: true\n  containers:\n  - name: web\n    image: web\n", optional: true},
		{name: "audit.yaml", text: "apiVersion: audit.k8s.io/v1\nkind: Policy\nrules:\n- level: Metadata\n  omitManagedFields: true\n"},
		{name: "admission.yaml", text: ofAPI + "AdmissionConfiguration\nplugins:\n- name: EventRateLimit\n  path: limits.yaml\n- name: PodSecurity\n  path: $DIR/security.yaml\n"},
		{name: "limits.yaml", text: "apiVersion: eventratelimit.admission.k8s.io/v1alpha1\nkind: Configuration\nlimits:\n- type: Namespace\n  qps: 50\n  burst: 100\n  cacheSize: 2000\n"},
		{name: "security.yaml", text: "apiVersion: pod-security.admission.config.k8s.io/v1\nkind: PodSecurityConfiguration\ndefaults:\n  enforce: baseline\n"},
		{name: "authentication.yaml", text: ofAPI + "AuthenticationConfiguration\njwt:\n- issuer:\n    url: https://id.example.test\n    audiences:\n    - kelp\n  claimMappings:\n    username:\n      claim: sub\n      prefix: id\n"},
		{name: "authorization.yaml", text: ofAPI + "AuthorizationConfiguration\nauthorizers:\n- type: Node\n  name: node\n- type: RBAC\n  name: rbac\n"},
		{name: "encryption.yaml", text: ofAPI + "EncryptionConfiguration\nresources:\n- resources:\n  - secrets\n  providers:\n  - aescbc:\n      keys:\n      - name: one\n        secret: MDEyMzQ1Njc4OWFiY2RlZg==\n"},
		{name: "tracing.yaml", text: ofAPI + "TracingConfiguration\nsamplingRatePerMillion: 100\n"},
		{name: "scheduler.yaml", text: "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\nparallelism: 8\n"},
		{
			name: "webhook.yaml", defaultedKeys: []string{"apiVersion", "kind"},
			text: "apiVersion: v1\nkind: Config\nclusters:\n- name: audit\n  cluster:\n    server: https://127.0.0.1:1\n    certificate-authority: webhook-ca.crt\ncontexts:\n- name: audit\n  context:\n    cluster: audit\ncurrent-context: audit\n",
		},
		{name: "s3-credentials", text: "[default]\naws_access_key_id = access\naws_secret_access_key = secret\n", untyped: true},
		{name: "tokens.csv", text: "0123456789,admin,1\n", opaque: true, mayBeEmpty: true},
		{name: "token", text: "a-secret-of-the-cluster\n", opaque: true, anyPrefix: true},
		{name: "hook", text: "#!/bin/sh\nexit 0\n", opaque: true, anyPrefix: true, mayBeEmpty: true},
		{name: "publisher.pem", text: string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: encoded})), opaque: true},
		{name: "datastore.key", text: string(key), opaque: true},
		{name: "sni.key", text: string(key), opaque: true},
	}
	for _, name := range []string{"datastore-ca", "datastore", "s3-ca", "acme-ca", "registry-ca", "webhook-ca", "sni"} {
		files = append(files, inputFile{name: name + ".crt", text: certificate + end, opaque: true})
	}
	return files
}
