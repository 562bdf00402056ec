package supportbundle

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"regexp"
	"strings"
	"time"

	"github.com/klauspost/compress/zstd"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/doctor"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// Extra is what the caller adds to the bundle.
type Extra struct {
	Files map[string]string // contents by name
	Kelp  string            // path of the program, to list containers; empty to list none
}

// bundle is an archive under construction.
type bundle struct {
	tar  *tar.Writer
	root string
	now  time.Time
	redactor
	err error
}

// Write writes a support bundle with mode 0600. The path must end with .tar.gz or .tar.zst.
func Write(ctx context.Context, path string, e observe.Evidence, extra Extra) error {
	if _, err := compressor(io.Discard, path); err != nil {
		return err
	}
	if !e.API.Available() {
		return write(ctx, path, e, extra, source{})
	}
	client, err := objects.Connect(e.Config, e.Server)
	if err != nil {
		return err
	}
	from := source{client: client}
	if e.Server {
		// Logs of pods may contain the values of any Secret.
		if from.secrets, err = secretValues(ctx, client); err != nil {
			return fmt.Errorf("read the secrets to redact: %w", err)
		}
	}
	return write(ctx, path, e, extra, from)
}

// source is the API server, with the values of all Secrets. It is empty if the API server is
// unreachable.
type source struct {
	client  objects.Client
	secrets []string
}

func write(ctx context.Context, path string, e observe.Evidence, extra Extra, from source) error {
	e.Cluster = shareable(e.Cluster) // first, because the report quotes the objects
	e.PodFiles = observe.PodFiles{}  // it has the names of the files of applications
	var archive bytes.Buffer
	compressed, err := compressor(&archive, path)
	if err != nil {
		return err
	}
	b := &bundle{
		tar: tar.NewWriter(compressed), root: "kelp-" + e.Config.Node.Name + e.Now.UTC().Format("-20060102-150405"), now: e.Now,
		redactor: newRedactor(append(localSecrets(e.Config), from.secrets...)),
	}
	b.addEvidence(e)
	for name, text := range extra.Files {
		b.add(name, text)
	}
	b.addMachine(ctx, e, extra.Kelp)
	if from.client.Kube != nil && e.Server {
		b.addPodLogs(ctx, from.client, e)
	} else {
		b.addLogFiles(e.Config)
	}
	if err := errors.Join(b.err, b.tar.Close(), compressed.Close()); err != nil {
		return fmt.Errorf("write support bundle: %w", err)
	}
	return atomicfile.Write(path, archive.Bytes(), 0o600)
}

func compressor(w io.Writer, path string) (io.WriteCloser, error) {
	switch {
	case strings.HasSuffix(path, ".tar.gz"), strings.HasSuffix(path, ".tgz"):
		return gzip.NewWriter(w), nil
	case strings.HasSuffix(path, ".tar.zst"):
		return zstd.NewWriter(w)
	}
	return nil, fmt.Errorf("support bundle %q: the name must end with .tar.gz or .tar.zst", path)
}

// add redacts a file and adds it. All files are added by this method.
func (b *bundle) add(name, text string) {
	if b.err != nil {
		return
	}
	clean := printable.Text(b.redact(text))
	h := &tar.Header{Name: path.Join(b.root, name), Mode: 0o600, Size: int64(len(clean)), ModTime: b.now, Format: tar.FormatPAX}
	if b.err = b.tar.WriteHeader(h); b.err == nil {
		_, b.err = io.WriteString(b.tar, clean)
	}
}

func (b *bundle) addJSON(name string, v any) {
	var out bytes.Buffer
	enc := json.NewEncoder(&out)
	enc.SetIndent("", "  ")
	enc.SetEscapeHTML(false) // the redactor searches for unescaped secrets
	if err := enc.Encode(v); err != nil {
		b.err = errors.Join(b.err, fmt.Errorf("encode %s: %w", name, err))
		return
	}
	b.add(name, out.String())
}

// addEvidence adds the report and the evidence.
func (b *bundle) addEvidence(e observe.Evidence) {
	r := doctor.Diagnose(e)
	var text bytes.Buffer
	if err := r.Print(&text); err != nil {
		b.err = errors.Join(b.err, err)
	}
	b.add("report.txt", text.String())
	b.addJSON("report.json", r)
	b.addJSON("status.json", e.Status)
	b.addJSON("unit.json", e.Unit)
	b.addJSON("certificates.json", e.Certificates)
	b.addJSON("datastore.json", e.Datastore)
	b.addJSON("api.json", e.API)
	b.addJSON("dns.json", e.DNS)
	b.addJSON("network.json", e.Connections)
	c := e.Cluster
	for name, list := range map[string]any{
		"nodes": c.Nodes, "pods": c.Pods, "events": c.Events, "persistentvolumeclaims": c.Claims, "storageclasses": c.Classes,
		"deployments": c.Deployments, "leases": c.Leases, "kube-dns": c.DNS, "kube-dns-endpoints": c.DNSSlices,
		"addons": each(c.Addons, listAddon), "snapshots": each(c.Snapshots, listSnapshot),
		"denied": c.Denied, "tunnels": c.Tunnels, "errors": c.Errs,
	} {
		b.addJSON("objects/"+name+".json", list)
	}
	if text, err := e.Config.YAML(nil); err == nil {
		b.add("config.yaml", string(text))
	}
}

// Limits of the log of one container.
const (
	maxLogLines = 2000
	maxLogBytes = 1 << 20
)

// requestLine matches the lines with which the gateway logs requests. All its other lines are plain text.
var requestLine = regexp.MustCompile(`(?m)^\S+ \{.*\n?`)

// addPodLogs adds the logs of the pods in kube-system, and those of the gateway without the requests of visitors.
func (b *bundle) addPodLogs(ctx context.Context, client objects.Client, e observe.Evidence) {
	lines, size := int64(maxLogLines), int64(maxLogBytes)
	for _, p := range e.Cluster.Pods {
		if p.Namespace != metav1.NamespaceSystem && p.Namespace != routing.Namespace {
			continue
		}
		for _, container := range p.Spec.Containers {
			ctx, cancel := context.WithTimeout(ctx, commandTimeout)
			text, err := client.Kube.CoreV1().Pods(p.Namespace).GetLogs(p.Name, &corev1.PodLogOptions{Container: container.Name, TailLines: &lines, LimitBytes: &size, Timestamps: true}).DoRaw(ctx)
			cancel()
			if p.Namespace == routing.Namespace {
				text = requestLine.ReplaceAll(text, nil)
			}
			if err != nil {
				text = fmt.Append(text, "\n", err, "\n")
			}
			b.add(path.Join("logs", p.Namespace, p.Name, container.Name+".log"), string(text))
		}
	}
}
