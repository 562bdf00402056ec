// Package results writes what measurements and conformance tests found into pages of the documentation.
package results
