//go:build e2e

package e2e

import (
	"os"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

func TestMain(m *testing.M) { os.Exit(scenario.Main(m, mainScenarios)) }
