package store

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/kelp-project/kelp/pkg/backup/s3keys"
)

// fileProvider reads a credentials file. Without keys it fails, instead of sending anonymous requests.
type fileProvider struct{ credentials.FileAWSCredentials }

func credentialsOfFile(path string) *credentials.Credentials {
	return credentials.New(&fileProvider{credentials.FileAWSCredentials{Filename: path}})
}

// RetrieveWithCredContext implements credentials.Provider.
func (p *fileProvider) RetrieveWithCredContext(c *credentials.CredContext) (credentials.Value, error) {
	keys, err := s3keys.Read(p.Filename)
	if errors.Is(err, s3keys.ErrProcess) {
		return p.runProcess(c)
	}
	if err != nil {
		return credentials.Value{}, fmt.Errorf("s3.credentialsFile: %w", err)
	}
	return credentials.Value{AccessKeyID: keys.Access, SecretAccessKey: keys.Secret, SessionToken: keys.Session, SignerType: credentials.SignatureV4}, nil
}

// runProcess returns the keys that the credential_process of the file prints.
func (p *fileProvider) runProcess(c *credentials.CredContext) (credentials.Value, error) {
	v, err := p.FileAWSCredentials.RetrieveWithCredContext(c)
	if err == nil && v.AccessKeyID != "" && v.SecretAccessKey != "" {
		return v, nil
	}
	_, unreadable := errors.AsType[*fs.PathError](err)
	_, missing := errors.AsType[*exec.Error](err)
	_, failed := errors.AsType[*exec.ExitError](err)
	if unreadable || missing || failed {
		return v, fmt.Errorf("s3.credentialsFile: run credential_process of %s: %w", p.Filename, err)
	}
	profile := cmp.Or(os.Getenv("AWS_PROFILE"), "default")
	// The error of the parser is left out, because it quotes a line of the file.
	return v, fmt.Errorf("s3.credentialsFile: got no keys from the credential_process of %s: it must be in the section [%s] of a file in UTF-8, and print JSON", p.Filename, profile)
}
