//go:build e2e

package tests

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/hosts"
)

// siteWithVolume serves the files of its volume at port 8090 of the nodes. Its image is packaged.
const siteWithVolume = `
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: pages, namespace: default}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Mi}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: site, namespace: default}
spec:
  selector: {matchLabels: {app: site}}
  template:
    metadata: {labels: {app: site}}
    spec:
      terminationGracePeriodSeconds: 1
      nodeSelector: {site: here}
      containers:
      - name: web
        image: kelp.local/busybox:v1.35.0
        command: [httpd, -f, -p, "8080", -h, /data]
        volumeMounts: [{name: pages, mountPath: /data}]
      volumes: [{name: pages, persistentVolumeClaim: {claimName: pages}}]
---
apiVersion: v1
kind: Service
metadata: {name: site, namespace: default}
spec: {type: LoadBalancer, selector: {app: site}, ports: [{port: 8090, targetPort: 8080}]}
`

// siteLabel is the configuration of the node for siteWithVolume.
const siteLabel = "node: {labels: [site=here]}\n"

// volumesBack is the limit for the restore of small volumes, and the start of their pods.
const volumesBack = 3 * time.Minute

// bucket is the S3 server of a scenario.
type bucket struct {
	*server
	ca string
}

func bootBucket(t *testing.T) bucket {
	t.Helper()
	s := bootS3Server(t)
	return bucket{s, s.run(t, "cat /etc/db/ca.crt")}
}

// config returns the settings of the bucket, whose credentials are in a Secret.
func (b bucket) config() string {
	return fmt.Sprintf("s3: {bucket: backups, folder: clusters/one, endpoint: '%s:7070', authFrom: s3, retain: 1}\n", b.Address)
}

// ownServer boots a server that trusts the CA of the bucket, like that of a provider.
func (b bucket) ownServer(t *testing.T, name, config string) *server {
	t.Helper()
	s := ownServer(t, specNamed(name), config)
	s.write(t, "/etc/ssl/certs/ca-certificates.crt", b.ca+"\n")
	return s
}

func (b bucket) createSecret(t *testing.T, s *server) {
	t.Helper()
	s.kubectl(t, "-n", "kube-system", "create", "secret", "generic", "s3", "--from-literal=accessKey="+s3Access, "--from-literal=secretKey="+s3Secret)
}

// saveWithVolumes saves a snapshot, waits for its upload and returns its name.
func (b bucket) saveWithVolumes(t *testing.T, s *server, volumes int) string {
	t.Helper()
	out := s.run(t, "kelp snapshot save --volumes")
	if !strings.Contains(out, fmt.Sprintf("volumes: %d (", volumes)) {
		t.Fatalf("kelp snapshot save printed %q", out)
	}
	file, _, _ := strings.Cut(out, ":")
	b.awaitOutputWithin(t, 2*soon, "ls /var/tmp/store/backups/clusters/one | grep -Fx "+filepath.Base(file), filepath.Base(file))
	return filepath.Base(file)
}

// recover runs the recovery at the top of the page on a new host, which has only the token and the
// credentials of the bucket. It returns what the commands print.
func (b bucket) recover(t *testing.T, name, token string) (s *server, output string) {
	t.Helper()
	s = b.ownServer(t, name, "")
	s.write(t, "/root/token", token+"\n")
	s.write(t, "/etc/kelp/s3", "[default]\naws_access_key_id = "+s3Access+"\naws_secret_access_key = "+s3Secret+"\n")
	values := map[string]string{"ENDPOINT": b.Address + ":7070", "REGION": "us-east-1"}
	for _, command := range recoveryCommands(t, "backup.md", "disaster") {
		output += s.run(t, os.Expand(command, func(key string) string { return values[key] })) + "\n"
	}
	t.Log(output)
	return s, output
}

func (s *server) awaitOutputWithin(t *testing.T, limit time.Duration, script, want string) {
	t.Helper()
	hosts.Eventually(t, limit, fmt.Sprintf("%s prints %q", script, want), func(ctx context.Context) error {
		out, err := s.Shell(ctx, script)
		if err == nil && strings.TrimSpace(out) != want {
			return errors.New(out)
		}
		return err
	})
}

func (s *server) writeSite(t *testing.T, text string) {
	t.Helper()
	pod := s.awaitPod(t, "default", "app=site", 2*podUp)
	s.kubectl(t, "exec", pod.Name, "--", "sh", "-c", "echo "+text+" >/data/index.html")
}

func (s *server) awaitSite(t *testing.T, text string) {
	t.Helper()
	hosts.Eventually(t, volumesBack, "the site on "+s.Name+" serves "+text, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
		defer cancel()
		body, err := hosts.Get(ctx, env.lab.Dial, "http://"+s.Address+":8090/")
		if err == nil && strings.TrimSpace(body) != text {
			return fmt.Errorf("got %q", body)
		}
		return err
	})
}

func destroy(t *testing.T, all ...*server) {
	t.Helper()
	for _, s := range all {
		if err := s.Stop(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
}

// The only server is destroyed. A host with another name and address serves the site again, with the
// data of its volume.
func TestRecoveryFromBucket(t *testing.T) {
	needHosts(t, 2) // besides the S3 server, one host runs at a time
	store := bootBucket(t)
	old := store.ownServer(t, "lost", store.config()+siteLabel)
	old.write(t, manifestsDir+"/site.yaml", siteWithVolume)
	old.start(t)
	store.createSecret(t, old)
	old.writeSite(t, "precious")
	name := store.saveWithVolumes(t, old, 1)
	token := old.serverToken(t)
	destroy(t, old)

	s, _ := store.recover(t, "found", token)
	s.awaitSite(t, "precious")
	s.awaitOutput(t, "kelp kubectl get nodes -o name", "node/found")
	if out := s.run(t, "kelp snapshot verify "+name); !strings.Contains(out, "the backups of volume default/pages") {
		t.Errorf("kelp snapshot verify printed %q", out)
	}
	t.Run("a volume is rolled back only on request", func(t *testing.T) {
		fullOnly(t)
		s.writeSite(t, "saved")
		name := store.saveWithVolumes(t, s, 1)
		s.writeSite(t, "newer")
		s.runCommands(t, "backup.md", "same", map[string]string{"SNAPSHOT": name})
		s.awaitOutput(t, "ls "+dataDir+"/server/db | grep -c recovery || true", "0")
		s.run(t, "kelp volume backup pages") // waits for a restore of the volume, if there is one
		s.awaitSite(t, "newer")
		s.run(t, "kelp token rotate --role=server; kelp certificate rotate-ca") // the keys of the backups outlast both
		s.runCommands(t, "backup.md", "same", map[string]string{"SNAPSHOT": "--roll-back-volumes " + name})
		s.awaitSite(t, "saved")
	})
	t.Run("scheduled snapshots have volumes and delete old ones", func(t *testing.T) {
		fullOnly(t)
		s.write(t, configFile+".d/schedule.yaml", "snapshots: {volumes: true, schedule: '@every 15s', jitter: 1s, retain: 1}\n")
		const scheduled = "kelp volume list pages | grep -o 'kelp-found-[0-9tz]*'"
		var first string
		hosts.Eventually(t, 2*soon, "a scheduled snapshot has the volume", func(ctx context.Context) (err error) {
			first, err = s.Shell(ctx, scheduled)
			return err
		})
		first, _, _ = strings.Cut(first, "\n")
		s.awaitOutputWithin(t, volumesBack, scheduled+" | grep -c "+first+" || true", "0")
		s.run(t, scheduled)
	})
}
