//go:build e2e

package e2e

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// podWithSecret has the parameters PASSWORD and IMAGE.
const podWithSecret = `
{apiVersion: v1, kind: Secret, metadata: {name: login}, stringData: {PASSWORD: %s}}
---
apiVersion: v1
kind: Pod
metadata: {name: reader, labels: {app: reader}}
spec:
  containers: [{name: main, image: %q, envFrom: [{secretRef: {name: login}}], volumeMounts: [{name: login, mountPath: /login}]}]
  volumes: [{name: login, secret: {secretName: login}}]
`

func TestDebugLogHasNoSecrets(t *testing.T) {
	scenario.NeedHosts(t, 1)
	s := scenario.OwnServer(t, scenario.SpecNamed("verbose"), "debug: true\n")
	s.MustStartKelp(t)
	const word = "Zq7xKw" // short and repeated, because a hex dump has 16 bytes in each line
	password := strings.Repeat(word, 4)
	s.MustWriteFile(t, "/var/lib/kelp/server/manifests/reader.yaml", fmt.Sprintf(podWithSecret, password, scenario.WebImage))
	s.AwaitPod(t, "default", "app=reader", scenario.Ready)
	s.MustStopKelp(t)
	s.MustStartKelp(t)
	log := s.MustShell(t, "journalctl --all --output=cat --unit=kelp")
	if !strings.Contains(log, "SyncPod enter") {
		t.Fatal("the log lacks the kubelet's debug messages")
	}
	token := s.ServerToken(t)
	const jwt = "eyJhbG"
	for _, secret := range []string{word, base64.StdEncoding.EncodeToString([]byte(password)), jwt, token[len(token)-12:], "PRIVATE KEY"} {
		for line := range strings.Lines(log) {
			if strings.Contains(line, secret) {
				t.Errorf("the log has %q in: %.200s", secret, line)
			}
		}
	}
}
