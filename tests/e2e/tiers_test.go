//go:build e2e

package e2e

// mainScenarios are the scenarios with hosts of their own that make test runs, next to the short ones on
// the shared server. They show the main job of kelp. make test-full runs all others, too.
var mainScenarios = []string{"TestReadme", "TestInstall", "TestAgent", "TestThreeServers", "TestSilentNode", "TestRecoveryFromBucket", "TestStandbyCopy", "TestUpgrade"}
