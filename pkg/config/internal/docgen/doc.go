// Package docgen generates the help texts (zz_help.go) and the reference page
// docs/reference/settings.md from the doc comments and tags of config.Config. Run
// go generate ./pkg/config after a change; a test fails while the files are outdated.
package docgen
