// Package unused names the data that nothing uses, and that only a person may delete.
package unused
