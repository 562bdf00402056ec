package scenario

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

const (
	// S3Access is the access key of the S3 server.
	S3Access = "the-access-key"
	// S3Secret is the secret key of the S3 server.
	S3Secret = "a-secret-key-that-is-in-no-log"
)

// s3Servers counts the S3 servers, whose hosts need different names.
var s3Servers atomic.Int32

// BootS3Server boots a host with an S3 server that uses TLS.
func BootS3Server(t *testing.T) *Server {
	t.Helper()
	h, err := Env.Lab.Boot(t.Context(), hosts.Spec{Name: fmt.Sprint("s3-store-", s3Servers.Add(1))})
	if err != nil {
		t.Fatal(err)
	}
	s := &Server{Host: h}
	t.Cleanup(func() {
		if err := h.Stop(ContextOf(t)); err != nil {
			t.Error(err)
		}
	})
	s.StartS3(t)
	return s
}

// StartS3 starts an S3 server on port 7070 of a host, with the bucket backups and the CA /etc/db/ca.crt.
func (s *Server) StartS3(t *testing.T) {
	t.Helper()
	program := BuildProgram(t, "../../scripts/modules/versitygw", "versitygw", "github.com/versity/versitygw/cmd/versitygw")
	if err := s.CopyIn(t.Context(), program, "/var/lib/kubelet/versitygw"); err != nil {
		t.Fatal(err)
	}
	s.MustShell(t, "mv /var/lib/kubelet/versitygw /usr/local/bin/; chmod +x /usr/local/bin/versitygw")
	s.MustShell(t, "ADDRESS="+s.Address+CreateCertificates+"mkdir -p /var/tmp/store/backups /var/tmp/meta")
	s.MustShell(t, fmt.Sprintf("systemd-run -q --unit=s3 --property=Restart=on-failure -E ROOT_ACCESS_KEY=%s -E ROOT_SECRET_KEY=%s /usr/local/bin/versitygw --port=%s:7070 --cert=/etc/db/db.crt --key=/etc/db/db.key posix --sidecar=/var/tmp/meta /var/tmp/store",
		S3Access, S3Secret, s.Address))
	hosts.Eventually(t, Soon, "the S3 server responds", func(ctx context.Context) error {
		_, err := s.Run(ctx, "curl", "-sk", "https://"+s.Address+":7070/")
		if err != nil {
			log, _ := s.Run(ctx, "journalctl", "--unit=s3", "--lines=5", "--no-pager", "--output=cat")
			return fmt.Errorf("%w: %s", err, log)
		}
		return nil
	})
}
