// Package charttest creates Helm charts for tests.
package charttest
