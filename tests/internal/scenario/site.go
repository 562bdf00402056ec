package scenario

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// SiteWithVolume serves the files of its volume at port 8090 of the nodes. Its image is packaged.
const SiteWithVolume = `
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

// SiteLabel is the configuration of the node for SiteWithVolume.
const SiteLabel = "node: {labels: [site=here]}\n"

// VolumesBack is the limit for the restore of small volumes, and the start of their pods.
const VolumesBack = 3 * time.Minute

// WriteSite sets the text that SiteWithVolume serves.
func (s *Server) WriteSite(t *testing.T, text string) {
	t.Helper()
	pod := s.AwaitPod(t, "default", "app=site", 2*PodUp)
	s.MustKubectl(t, "exec", pod.Name, "--", "sh", "-c", "echo "+text+" >/data/index.html")
}

// AwaitSite waits until SiteWithVolume serves a text.
func (s *Server) AwaitSite(t *testing.T, text string) {
	t.Helper()
	hosts.Eventually(t, VolumesBack, "the site on "+s.Name+" serves "+text, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
		defer cancel()
		body, err := hosts.Get(ctx, Env.Lab.Dial, "http://"+s.Address+":8090/")
		if err == nil && strings.TrimSpace(body) != text {
			return fmt.Errorf("got %q", body)
		}
		return err
	})
}
