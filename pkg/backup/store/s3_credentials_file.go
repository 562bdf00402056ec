package store

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

// fileProvider reads a credentials file of AWS. Without keys it fails, instead of sending anonymous
// requests.
type fileProvider struct{ credentials.FileAWSCredentials }

func credentialsOfFile(path string) *credentials.Credentials {
	return credentials.New(&fileProvider{credentials.FileAWSCredentials{Filename: path}})
}

// RetrieveWithCredContext implements credentials.Provider.
func (p *fileProvider) RetrieveWithCredContext(c *credentials.CredContext) (credentials.Value, error) {
	v, err := p.FileAWSCredentials.RetrieveWithCredContext(c)
	if err == nil && v.AccessKeyID != "" && v.SecretAccessKey != "" {
		return v, nil
	}
	_, unreadable := errors.AsType[*fs.PathError](err)
	_, processMissing := errors.AsType[*exec.Error](err)
	_, processFailed := errors.AsType[*exec.ExitError](err)
	if unreadable || processMissing || processFailed { // the file can name a credential_process
		return v, fmt.Errorf("s3.credentialsFile: %w", err)
	}
	profile := cmp.Or(os.Getenv("AWS_PROFILE"), "default")
	// The error of the parser is left out, because it quotes a line of the file.
	return v, fmt.Errorf("s3.credentialsFile: found no keys in %s: it needs the section [%s] with aws_access_key_id and aws_secret_access_key, in lower case and in UTF-8", p.Filename, profile)
}
