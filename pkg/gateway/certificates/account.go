package certificates

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/containerd/log"
	"github.com/mholt/acmez/v3/acme"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/kelp-project/kelp/pkg/pki"
)

const (
	// accountSecret is the Secret in kube-system with the cluster's ACME account.
	accountSecret = "gateway-acme-account"
	accountKey    = "account"
)

// storedAccount is the content of the Secret.
type storedAccount struct {
	Server string `json:"server"`
	Email  string `json:"email"`
	URL    string `json:"url"`
	Key    []byte `json:"key"` // PEM
}

// account returns the cluster's account at the ACME server. It creates one if there is none, or if again
// is set because the server has lost it.
func (s *acmeServer) account(ctx context.Context, again bool) (acme.Account, error) {
	secret, err := s.secrets.Get(ctx, accountSecret, metav1.GetOptions{})
	if err != nil && !apierrors.IsNotFound(err) {
		return acme.Account{}, fmt.Errorf("read ACME account: %w", err)
	}
	var known storedAccount
	if err == nil && json.Unmarshal(secret.Data[accountKey], &known) == nil && known.Server == s.settings.Server && !again {
		if key, err := pki.ParseKey(known.Key); err == nil {
			account := acme.Account{Status: acme.StatusValid, Location: known.URL, PrivateKey: key}
			s.updateContact(ctx, account, known)
			return account, nil
		}
	}
	known = storedAccount{Server: s.settings.Server, Email: s.settings.Email}
	created := acme.Account{TermsOfServiceAgreed: true}
	if created.PrivateKey, known.Key, err = pki.NewKey(); err != nil {
		return acme.Account{}, err
	}
	if created, err = s.register(ctx, created); err != nil {
		return acme.Account{}, fmt.Errorf("create ACME account: %w", err)
	}
	known.URL = created.Location
	return created, s.storeAccount(ctx, known)
}

// updateContact sends a new email address to the server (RFC 8555, section 7.3.2). A new account would
// need a new binding, and would not match CAA records. After a failure, the next order tries again.
func (s *acmeServer) updateContact(ctx context.Context, account acme.Account, known storedAccount) {
	if known.Email == s.settings.Email || s.settings.Email == "" {
		return
	}
	known.Email, account.Status, account.Contact = s.settings.Email, "", []string{"mailto:" + s.settings.Email}
	_, err := s.client.UpdateAccount(ctx, account)
	if err == nil {
		err = s.storeAccount(ctx, known)
	}
	if err != nil {
		log.G(ctx).WithError(err).Warn("failed to change the email address of the ACME account")
	}
}

func (s *acmeServer) storeAccount(ctx context.Context, account storedAccount) error {
	return storeJSON(ctx, s.secrets, accountSecret, accountKey, account)
}

// storeJSON creates or replaces a Secret with one key.
func storeJSON(ctx context.Context, secrets typedcorev1.SecretInterface, name, key string, value any) error {
	text, err := json.Marshal(value)
	if err != nil {
		return fmt.Errorf("encode secret %s: %w", name, err)
	}
	wanted := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: name}, Data: map[string][]byte{key: text}}
	if _, err = secrets.Update(ctx, wanted, metav1.UpdateOptions{}); apierrors.IsNotFound(err) {
		_, err = secrets.Create(ctx, wanted, metav1.CreateOptions{})
	}
	if err != nil {
		return fmt.Errorf("store secret %s: %w", name, err)
	}
	return nil
}

// register creates an account at the ACME server.
func (s *acmeServer) register(ctx context.Context, wanted acme.Account) (acme.Account, error) {
	if s.settings.Email != "" {
		wanted.Contact = []string{"mailto:" + s.settings.Email}
	}
	if s.settings.AuthFrom != "" {
		secret, err := s.secrets.Get(ctx, s.settings.AuthFrom, metav1.GetOptions{})
		if err != nil {
			return acme.Account{}, fmt.Errorf("read external account binding: %w", err)
		}
		binding := acme.EAB{KeyID: string(secret.Data["keyID"]), MACKey: string(secret.Data["hmacKey"])}
		if err := wanted.SetExternalAccountBinding(ctx, s.client, binding); err != nil {
			return acme.Account{}, fmt.Errorf("external account binding in secret kube-system/%s: %w", s.settings.AuthFrom, err)
		}
	}
	return s.client.NewAccount(ctx, wanted)
}
