package setup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/backup/s3keys"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/textfile"
)

// secretName is the Secret in kube-system with the keys. Unlike a file, it reaches servers that join later.
const secretName = "kelp-backups"

// ownCredentials are the flags of one server that take precedence over a Secret and over the instance's role.
var ownCredentials = []string{"s3-credentials-file", "s3-access-key", "s3-secret-key", "s3-session-token"}

// planCredentials decides where the servers get their keys.
func (r Request) planCredentials(p *Plan) error {
	var keys s3keys.Keys
	var err error
	switch {
	case p.get("s3-access-key")+p.get("s3-secret-key")+p.get("s3-session-token") != "":
		return hint.New("other users can read keys on a command line", "pass a file with --s3-credentials-file, or enter them on a terminal")
	case p.get("s3-credentials-file") != "":
		keys, err = s3keys.Read(p.get("s3-credentials-file"))
	case p.get("s3-auth-from") != "", p.get("s3-instance-role") == "true":
		p.useSecret(p.get("s3-auth-from"))
		return nil
	case r.sameStore(*p):
		return nil
	case r.Ask == nil:
		return hint.New("the keys of the bucket are missing", "pass a file with --s3-credentials-file, or run this on a terminal")
	default:
		keys, err = r.askKeys()
	}
	if errors.Is(err, s3keys.ErrProcess) || keys.Session != "" {
		return hint.New(p.get("s3-credentials-file")+" gives temporary keys, with which the backups would stop", "use permanent keys or --s3-instance-role")
	}
	if err != nil {
		return err
	}
	p.Keys = &keys
	p.useSecret(secretName)
	return r.planCA(p)
}

// useSecret replaces all other keys with a Secret, or with none for "".
func (p Plan) useSecret(name string) {
	p.set("s3-auth-from", name)
	for _, flag := range ownCredentials {
		p.set(flag, "")
	}
}

func (r Request) askKeys() (keys s3keys.Keys, err error) {
	keys.Access, err = r.Ask(Question{Text: "Access key"})
	if err != nil {
		return keys, err
	}
	keys.Secret, err = r.Ask(Question{Text: "Secret key", Secret: true})
	if err != nil {
		return keys, err
	}
	return keys, keys.Check()
}

// planCA adds the CA of the store to new keys.
func (r Request) planCA(p *Plan) error {
	file, given := p.Settings["s3-ca-file"]
	if !given && r.sameStore(*p) {
		p.CA = r.CA
	}
	if p.get("s3-ca-file") == "" {
		return nil
	}
	content, err := os.ReadFile(file[0])
	if err != nil {
		return fmt.Errorf("--s3-ca-file: %w", err)
	}
	p.CA = textfile.Decode(content)
	if !bytes.Contains(p.CA, []byte("-----BEGIN CERTIFICATE-----")) {
		return fmt.Errorf("--s3-ca-file: %s has no certificate in the format PEM", file[0])
	}
	p.set("s3-ca-file", "")
	return nil
}

// storeKeys creates or replaces the Secret, if the plan has keys.
func (p Plan) storeKeys(ctx context.Context, kube kubernetes.Interface) error {
	if p.Keys == nil {
		return nil
	}
	secret := &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Name: secretName},
		Data:       map[string][]byte{"accessKey": []byte(p.Keys.Access), "secretKey": []byte(p.Keys.Secret)},
	}
	if len(p.CA) > 0 {
		secret.Data["etcd-s3-endpoint-ca"] = p.CA
	}
	secrets := kube.CoreV1().Secrets(metav1.NamespaceSystem)
	_, err := secrets.Create(ctx, secret, metav1.CreateOptions{})
	if apierrors.IsAlreadyExists(err) {
		_, err = secrets.Update(ctx, secret, metav1.UpdateOptions{})
	}
	if err != nil {
		return fmt.Errorf("store keys in the Secret kube-system/%s: %w", secretName, err)
	}
	return nil
}
