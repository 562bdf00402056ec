package backup

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

const (
	// metadataEndpointEnv names another metadata service, as for the programs of AWS. Instances with
	// only IPv6 need it.
	metadataEndpointEnv = "AWS_EC2_METADATA_SERVICE_ENDPOINT"
	// metadataTimeout limits a request to the metadata service, which is on the same machine.
	metadataTimeout = 5 * time.Second
)

// instanceRole returns the credentials of the instance's role. The first request to the object store
// gets them, and later ones renew them before they expire.
func instanceRole() *credentials.Credentials {
	return credentials.New(&roleProvider{credentials.IAM{
		Endpoint: strings.TrimSuffix(os.Getenv(metadataEndpointEnv), "/"),
		// Not the client of the object store: a proxy would see the credentials, or return its own.
		Client: &http.Client{Timeout: metadataTimeout, Transport: &http.Transport{DisableKeepAlives: true}},
	}})
}

// roleProvider names the setting in its errors.
type roleProvider struct{ credentials.IAM }

// RetrieveWithCredContext implements credentials.Provider.
func (p *roleProvider) RetrieveWithCredContext(c *credentials.CredContext) (credentials.Value, error) {
	v, err := p.IAM.RetrieveWithCredContext(c)
	if err != nil {
		err = fmt.Errorf("s3.instanceRole: get credentials from the metadata service: %w", err)
	}
	return v, err
}
