package scenario

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/pgtest"
)

// StandIn is an image from Debian's packages that takes the place of an official one, because test
// hosts reach no registry.
type StandIn struct {
	// Name is the name by which pods use it.
	Name string

	recipe string // its directory in tests/stand-ins
}

// The stand-ins that scripts/stand-ins builds.
var (
	WordPressImage  = StandIn{Name: "docker.io/library/wordpress:7.1-apache", recipe: "wordpress"}
	WordPressUpdate = StandIn{Name: "docker.io/library/wordpress:7.2-apache", recipe: "wordpress"}
	MariaDBImage    = StandIn{Name: "docker.io/library/mariadb:11.8", recipe: "mariadb"}
	PostgresImage   = StandIn{Name: pgtest.Image, recipe: "postgres"}
	MosquittoImage  = StandIn{Name: "docker.io/library/eclipse-mosquitto:2", recipe: "mosquitto"}
	SQLiteImage     = StandIn{Name: "example.test/sqlite:3", recipe: "sqlite"}
)

// ImportStandIns imports images into the cluster with kelp image import. It builds them first if
// their recipes have changed, which needs a Debian mirror.
func (s *Server) ImportStandIns(t *testing.T, images ...StandIn) {
	t.Helper()
	build := exec.CommandContext(t.Context(), "../../scripts/stand-ins")
	build.Stderr = t.Output()
	out, err := build.Output()
	if err != nil {
		t.Fatalf("build the stand-ins: %v", err)
	}
	dir := strings.TrimSpace(string(out))
	for _, image := range images {
		s.importArchive(t, filepath.Join(dir, image.recipe+".tar"), image.Name)
	}
}

// importArchive imports an archive of the machine under a name.
func (s *Server) importArchive(t *testing.T, path, name string) {
	t.Helper()
	archive, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = archive.Close() }()
	command := s.Command(t.Context(), hosts.KelpPath, "image", "import", "--name", name, "-")
	command.Stdin = archive
	if out, err := command.CombinedOutput(); err != nil {
		t.Fatalf("import %s on %s: %v: %s", name, s.Name, err, out)
	}
}
