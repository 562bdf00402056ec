// Package textfile reads files that people have typed, pasted from a web page or saved on Windows.
// It converts their encoding, and names characters that look right and are not.
package textfile
