package scenario

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"net/http/cookiejar"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// Facts about the site of examples/wordpress.yaml and docs/wordpress.md.
const (
	WordPressHost    = "blog.example.com"
	WordPressURL     = "https://" + WordPressHost
	WordPressUser    = "admin"
	WordPressVolumes = 2
)

// WordPress is a client of that site, which is logged in. It connects from the lab to the gateway on
// one host, and trusts only the CA that the cluster had at the deployment.
type WordPress struct {
	// Password is the password of WordPressUser.
	Password string

	server  *Server
	roots   *x509.CertPool
	cookies http.CookieJar
	nonce   string // the API accepts the cookies only with it
}

// DeployWordPress imports the stand-ins, and deploys and installs the unchanged example with the
// commands of its page. The cluster needs the gateway.
func (s *Server) DeployWordPress(t *testing.T) WordPress {
	t.Helper()
	example, err := os.ReadFile("../../examples/wordpress.yaml")
	if err != nil {
		t.Fatal(err)
	}
	s.ImportStandIns(t, WordPressImage, MariaDBImage)
	s.MustWriteFile(t, "/root/wordpress.yaml", string(example))
	s.RunBlock(t, "wordpress.md", "deploy", nil)
	return s.InstallWordPress(t)
}

// InstallWordPress finishes the installation of a site that was deployed, and logs in.
func (s *Server) InstallWordPress(t *testing.T) WordPress {
	t.Helper()
	w := WordPress{server: s, roots: x509.NewCertPool()}
	w.Password = s.RunBlock(t, "wordpress.md", "install", Placeholders{"10.0.0.1", s.Address})
	ca := s.MustKubectl(t, "-n", "kube-system", "get", "secret", "gateway-ca", "-o", `go-template={{index .data "tls.crt" | base64decode}}`)
	if !w.roots.AppendCertsFromPEM([]byte(ca)) {
		t.Fatalf("the CA of the gateway is %q", ca)
	}
	cookies, err := cookiejar.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	w.cookies = cookies
	hosts.Eventually(t, Ready, "WordPress accepts the login", w.logIn)
	return w
}

// On returns a client with the same login that connects to another host, for example after a recovery.
func (w WordPress) On(s *Server) WordPress {
	w.server = s
	return w
}

// dial connects to the gateway, whatever the address is.
func (w WordPress) dial(ctx context.Context, network, _ string) (net.Conn, error) {
	return Env.Lab.Dial(ctx, network, net.JoinHostPort(w.server.Address, "443"))
}

// AwaitCertificate waits until the gateway has a valid certificate for the site, and returns it.
func (w WordPress) AwaitCertificate(t *testing.T) (certificate *x509.Certificate) {
	t.Helper()
	hosts.Eventually(t, Ready, "the gateway has a certificate for "+WordPressHost, func(ctx context.Context) error {
		plain, err := w.dial(ctx, "tcp", "")
		if err != nil {
			return err
		}
		connection := tls.Client(plain, &tls.Config{ServerName: WordPressHost, RootCAs: w.roots})
		defer func() { _ = connection.Close() }()
		if err := connection.HandshakeContext(ctx); err != nil {
			return err
		}
		certificate = connection.ConnectionState().PeerCertificates[0]
		return nil
	})
	return certificate
}

// MustWritePost publishes a post as soon as the site accepts it.
func (w WordPress) MustWritePost(t *testing.T, title string) {
	t.Helper()
	hosts.Eventually(t, Ready, "WordPress accepts a post", func(ctx context.Context) error { return w.WritePost(ctx, title) })
}

// AwaitPosts waits until the site responds and has posts with these titles. It can have others, too.
func (w WordPress) AwaitPosts(t *testing.T, titles ...string) {
	t.Helper()
	hosts.Eventually(t, VolumesBack, "WordPress on "+w.server.Name+" has the posts", func(ctx context.Context) error {
		found, err := w.Posts(ctx)
		if err != nil {
			return err
		}
		for _, title := range titles {
			if !slices.Contains(found, title) {
				return fmt.Errorf("%q is not among %q", title, found)
			}
		}
		return nil
	})
}

// CheckDatabase fails the test if a table of MariaDB is damaged.
func (w WordPress) CheckDatabase(t *testing.T) {
	t.Helper()
	out := w.server.RunBlock(t, "wordpress.md", "check", nil)
	if !strings.Contains(out, "wordpress.wp_posts") {
		t.Errorf("mariadb-check did not check the posts: it printed %q", out)
	}
	for line := range strings.SplitSeq(out, "\n") {
		if !strings.HasSuffix(line, " OK") {
			t.Errorf("mariadb-check printed %q", line)
		}
	}
}
