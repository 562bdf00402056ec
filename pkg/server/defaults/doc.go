// Package defaults has only a test. It compares the settings of kelp's components with upstream's
// defaults, demands a reason for each difference, and generates docs/internals/defaults.md.
package defaults
