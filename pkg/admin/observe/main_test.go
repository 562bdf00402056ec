package observe

import (
	"os"
	"testing"

	"github.com/kelp-project/kelp/tests/hide"
)

func TestMain(m *testing.M) { os.Exit(hide.Cluster(m)) }
