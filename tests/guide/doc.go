// Package guide contains the code blocks of a popular Kubernetes guide, for tests. Each setting
// either works in kelp, or is rejected with the name of its replacement.
//
// The blocks are the files in testdata, which docs/component-settings.md lists. Packages test the settings that
// they read, and tests/e2e/guide_test.go applies all of them on one host.
package guide
