//go:build e2e

package tests

import (
	"os"
	"testing"

	"github.com/kelp-project/kelp/tests/scenario"
)

func TestMain(m *testing.M) { os.Exit(scenario.Main(m, mainScenarios)) }
