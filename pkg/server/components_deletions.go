package server

import (
	"context"
	"net/http"

	"github.com/kelp-project/kelp/pkg/backup/deletions"
	"github.com/kelp-project/kelp/pkg/controlplane/apiserver"
	"github.com/kelp-project/kelp/pkg/volumes"
)

func newDeletions(s *subsystems) *deletions.Recorder {
	return deletions.NewRecorder(deletions.Options{
		Paths: s.config.Paths(), Node: s.config.Node.Name, Datastore: s.datastore,
		UserEncryption: apiserver.UserEncryptionFile(s.config), Keep: s.volumes.trash.Keep,
		FindCopies: func(ctx context.Context) (volumes.Found, error) {
			cluster, err := s.connectVolumes()
			if err != nil {
				return volumes.Found{}, err
			}
			return cluster.FindCopies(ctx, volumes.Search{OnlyTrash: true})
		},
	})
}

// deletionsEndpoint serves this server's snapshots of deleted objects to commands on all servers.
func deletionsEndpoint(s *subsystems) endpoint {
	return endpoint{deletions.Path, onlyServers(s.deletions), []string{http.MethodGet, http.MethodDelete}}
}
