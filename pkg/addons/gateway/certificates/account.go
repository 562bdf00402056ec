package certificates

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/mholt/acmez/v3/acme"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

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

// account returns the cluster's account at the ACME server. It creates one if there is none with the
// present email address, or if again is set because the server has lost it.
func (s *acmeServer) account(ctx context.Context, again bool) (acme.Account, error) {
	secret, err := s.secrets.Get(ctx, accountSecret, metav1.GetOptions{})
	if err != nil && !apierrors.IsNotFound(err) {
		return acme.Account{}, fmt.Errorf("read ACME account: %w", err)
	}
	var known storedAccount
	if err == nil && json.Unmarshal(secret.Data[accountKey], &known) == nil && known.Server == s.settings.Server && known.Email == s.settings.Email && !again {
		if key, err := pki.ParseKey(known.Key); err == nil {
			return acme.Account{Status: acme.StatusValid, Location: known.URL, PrivateKey: key}, nil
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
	text, err := json.Marshal(known)
	if err != nil {
		return acme.Account{}, fmt.Errorf("encode ACME account: %w", err)
	}
	wanted := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: accountSecret}, Data: map[string][]byte{accountKey: text}}
	if _, err = s.secrets.Update(ctx, wanted, metav1.UpdateOptions{}); apierrors.IsNotFound(err) {
		_, err = s.secrets.Create(ctx, wanted, metav1.CreateOptions{})
	}
	if err != nil {
		return acme.Account{}, fmt.Errorf("store ACME account: %w", err)
	}
	return created, nil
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
