package store

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/backup/s3keys"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

const (
	// responseTimeout is how long an object store may take to start its response.
	responseTimeout = 30 * time.Second
	// maxAttempts is how often a request is sent after errors such as 503, within a few seconds.
	maxAttempts = 5
	// partSize is the size of the parts of a large upload, in bytes.
	partSize = 16 << 20
)

// bucketLookups are the values of s3.bucketLookup for minio-go. Its zero value is auto.
var bucketLookups = map[config.BucketLookup]minio.BucketLookupType{
	config.LookupDNS:  minio.BucketLookupDNS,
	config.LookupPath: minio.BucketLookupPath,
}

// Copy is a snapshot in the object store.
type Copy struct {
	Name   string    `json:"name"`
	URL    string    `json:"url"`
	Size   int64     `json:"size"`
	Copied time.Time `json:"made"` // time of the upload
}

// Bucket is a bucket of an object store with snapshots.
type Bucket struct {
	client *minio.Client
	cfg    config.S3
	ca     []byte // from a Secret
}

// OpenBucket returns the configured bucket. It does not connect yet. The credentials are in a file,
// or in a Secret that is read with kube.
func OpenBucket(ctx context.Context, cfg config.S3, kube func() (kubernetes.Interface, error)) (*Bucket, error) {
	if !cfg.Enabled() {
		return nil, errors.New("no object store is configured: set s3.bucket")
	}
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	keys, cfg, ca, err := readCredentials(ctx, cfg, kube)
	if err != nil {
		return nil, err
	}
	if cfg.Bucket == "" {
		return nil, fmt.Errorf("no bucket: set s3.bucket, or etcd-s3-bucket in the Secret kube-system/%s", cfg.AuthFrom)
	}
	return newBucket(cfg, keys, ca)
}

// OpenWithKeys is OpenBucket for keys and CA certificates that are not stored yet.
func OpenWithKeys(cfg config.S3, keys s3keys.Keys, ca []byte) (*Bucket, error) {
	return newBucket(cfg, credentials.NewStaticV4(keys.Access, keys.Secret, keys.Session), ca)
}

// Settings returns the settings in effect, with those of the Secret, and the CA certificates of the Secret.
func (b *Bucket) Settings() (config.S3, []byte) { return b.cfg, b.ca }

func newBucket(cfg config.S3, keys *credentials.Credentials, ca []byte) (*Bucket, error) {
	transport, err := newTransport(cfg, ca)
	if err != nil {
		return nil, err
	}
	host, plain := strings.CutPrefix(cfg.Endpoint, "http://")
	host = strings.TrimPrefix(host, "https://")
	if cfg.Region == config.Default().S3.Region { // minio-go would replace a regional endpoint of AWS
		cfg.Region = cmp.Or(s3utils.GetRegionFromURL(url.URL{Host: host}), cfg.Region)
	}
	client, err := minio.New(host, &minio.Options{
		Creds: keys, Secure: !plain, Region: cfg.Region, Transport: transport, MaxRetries: maxAttempts,
		BucketLookup: bucketLookups[cfg.BucketLookup],
	})
	if err != nil {
		return nil, fmt.Errorf("object store %s: %w", cfg.Endpoint, err)
	}
	return &Bucket{client, cfg, ca}, nil
}

// newTransport returns the transport for an object store. It trusts the CA certificates in ca, or those
// of the system.
func newTransport(cfg config.S3, ca []byte) (*http.Transport, error) {
	transport, err := minio.DefaultTransport(true)
	if err != nil {
		return nil, fmt.Errorf("create transport for the object store: %w", err)
	}
	transport.ResponseHeaderTimeout = responseTimeout
	transport.TLSClientConfig = &tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: cfg.SkipTLSVerify} //nolint:gosec // the user's choice
	if cfg.CAFile != "" {
		if ca, err = os.ReadFile(cfg.CAFile); err != nil {
			return nil, fmt.Errorf("s3.caFile: %w", err)
		}
	}
	if len(ca) > 0 {
		roots := x509.NewCertPool()
		if !roots.AppendCertsFromPEM(ca) {
			return nil, errors.New("the CA of the object store contains no certificate: check s3.caFile, or the Secret in s3.authFrom")
		}
		transport.TLSClientConfig.RootCAs = roots
	}
	if cfg.Proxy != "" {
		proxy, err := url.Parse(cfg.Proxy)
		if err != nil {
			return nil, errors.New("s3.proxy is not a valid URL") // without the value, which may contain a password
		}
		transport.Proxy = http.ProxyURL(proxy)
	}
	return transport, nil
}

func (b *Bucket) key(name string) string { return path.Join(b.cfg.Folder, name) }

// URL returns the URL of a copy.
func (b *Bucket) URL(name string) string { return "s3://" + b.cfg.Bucket + "/" + b.key(name) }

// List returns the copies, the oldest first according to their names.
func (b *Bucket) List(ctx context.Context) ([]Copy, error) {
	all, err := b.objects(ctx, "")
	maps.DeleteFunc(all, func(name string, _ Copy) bool { return !isSnapshot(name) })
	return slices.SortedFunc(maps.Values(all), func(a, b Copy) int {
		return cmp.Or(cmp.Compare(nameTime(a.Name), nameTime(b.Name)), cmp.Compare(a.Name, b.Name))
	}), err
}

// nameTime returns the last part of a snapshot's name, which is its time.
func nameTime(name string) string {
	name = ObjectName(name)
	return name[strings.LastIndex(name, "-")+1:]
}

// noAPI is the kube argument of OpenBucket while kelp is stopped. It returns an error.
func noAPI() (kubernetes.Interface, error) {
	return nil, errors.New("the credentials of the object store are in a Secret, which cannot be read while kelp is stopped: pass a file with --s3-credentials-file")
}

// VolumeLocation returns where this server stores backups of volumes: in its bucket if it has one,
// otherwise in its snapshot directory.
func (owner Owner) VolumeLocation(ctx context.Context, kube func() (kubernetes.Interface, error)) (volumes.Location, error) {
	if !owner.S3.Enabled() {
		owner = owner.Located()
		at, err := owner.location()
		return at, cmp.Or(err, owner.CheckDir())
	}
	b, err := OpenBucket(ctx, owner.S3, kube)
	if err != nil {
		return volumes.Location{}, err
	}
	return volumes.Location{Server: owner.Node, Path: strings.TrimSuffix(b.URL(""), "/")}, nil
}

// Location returns the directory in which this server can save now, also if it has a bucket.
func (owner Owner) Location() (volumes.Location, error) { return owner.Located().location() }

func (owner Owner) location() (volumes.Location, error) {
	dir, err := filepath.Abs(string(owner.Dir))
	return volumes.Location{Server: owner.Node, Path: dir}, err
}

// VolumeBucket returns the configured object store, for backups of volumes.
func VolumeBucket(ctx context.Context, cfg config.S3, kube func() (kubernetes.Interface, error)) (repository.Bucket, error) {
	b, err := OpenBucket(ctx, cfg, kube)
	if err != nil {
		return repository.Bucket{}, err
	}
	return repository.Bucket{Client: b.client, Endpoint: b.cfg.Endpoint, Region: b.cfg.Region, Lookup: string(b.cfg.BucketLookup)}, nil
}
