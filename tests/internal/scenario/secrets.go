package scenario

import (
	"crypto/tls"
	"strings"
	"testing"
)

// SecretText is the content of a Secret. No file may contain it.
const SecretText = "a-word-that-no-file-contains"

// CheckSecretText fails the test unless the API returns the content of the Secret.
func (s *Server) CheckSecretText(t *testing.T) {
	t.Helper()
	if got := s.MustKubectl(t, "get", "secret", "hidden", "-o", "go-template={{.data.word|base64decode}}"); got != SecretText {
		t.Errorf("the Secret contains %q on %s", got, s.Name)
	}
}

// CheckNoFileContains fails the test if a file in the paths contains the text, or if a path does not
// exist. Paths can be patterns of the shell. Files below them may vanish during the search.
func (s *Server) CheckNoFileContains(t *testing.T, text string, paths ...string) {
	t.Helper()
	list := strings.Join(paths, " ")
	// grep prints matches also if it ends with status 2, for a file that it could not read.
	script := "ls -d " + list + ` >/dev/null; grep -rlsaF -e "$1" ` + list + " || test $? -le 2"
	found, err := s.Run(t.Context(), "sh", "-euc", script, "sh", text)
	if err != nil {
		t.Fatal(err)
	}
	if strings.TrimSpace(found) != "" {
		t.Errorf("these files on %s contain %q:\n%s", s.Name, text, found)
	}
}

// KeyPair reads a certificate of the server and its key.
func (s *Server) KeyPair(t *testing.T, name string) tls.Certificate {
	t.Helper()
	p, err := tls.X509KeyPair([]byte(s.MustShell(t, "cat "+TLSDir+name+".crt")), []byte(s.MustShell(t, "cat "+TLSDir+name+".key")))
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// CheckNoKeyInFiles searches the files of a datastore for private keys and the server token. It
// first searches for a text that must exist, to prove that the search works.
func CheckNoKeyInFiles(t *testing.T, s *Server, dir string) {
	t.Helper()
	if r, err := s.Exec(t.Context(), "", "grep", "-raqF", "registry/namespaces/kube-system", dir); err != nil || r.Code != 0 {
		t.Fatalf("search %s for a namespace: exit status %d, %v", dir, r.Code, err)
	}
	if r, err := s.Exec(t.Context(), "", "grep", "-raqF", "PRIVATE KEY", dir); err != nil || r.Code != 1 {
		t.Errorf("%s contains a private key: exit status %d, %v", dir, r.Code, err)
	}
	secret := strings.TrimSpace(s.MustShell(t, "cat "+DataDir+"/server/token"))
	secret = secret[strings.LastIndex(secret, ".")+1:]
	s.MustWriteFile(t, "/root/pattern", secret)
	if r, err := s.Exec(t.Context(), "", "grep", "-raqFf", "/root/pattern", dir); err != nil || r.Code != 1 {
		t.Errorf("%s contains the secret of the server token: exit status %d, %v", dir, r.Code, err)
	}
	s.MustShell(t, "rm /root/pattern")
}

// CreateCertificates creates a CA and a certificate for servers and clients in /etc/db.
const CreateCertificates = `
mkdir -p /etc/db; cd /etc/db
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=db-ca -keyout ca.key -out ca.crt 2>/dev/null
openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=kelp -keyout db.key -out db.csr 2>/dev/null
printf 'subjectAltName=IP:%s\nextendedKeyUsage=serverAuth,clientAuth\n' "$ADDRESS" >ext
openssl x509 -req -in db.csr -CA ca.crt -CAkey ca.key -CAcreateserial -days 2 -extfile ext -out db.crt 2>/dev/null
chmod 644 ca.crt db.crt
`
