// Package licenses has the license notices of kelp and of the software in the binary. The build
// generates them with scripts/mklicenses.
package licenses
