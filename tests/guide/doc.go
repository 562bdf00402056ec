// Package guide contains settings that guides to Kubernetes commonly use, for tests. Each setting
// either works in kelp, or is rejected with the name of its replacement.
//
// Packages test the settings that they read, and tests/e2e/guide_test.go applies all of them on one
// host. The package is not in tests/internal, because tests in pkg/ import it.
package guide
