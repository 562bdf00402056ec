// Command mklicenses prints the license notices of kelp and of all that it contains. It fails if a
// part has no license, or if a Go module has one that requires its source in the release.
//
//	mklicenses -own LICENSE -goroot DIRECTORY <PARTS
//
// scripts/licenses.sh writes the input. It has one line for each Go package and Debian package, with
// tabs between the fields and commas between the programs:
//
//	go      PROGRAMS  MODULE   VERSION  MODULE-DIRECTORY  PACKAGE-DIRECTORY
//	debian  PROGRAMS  PACKAGE  VERSION  [COPYRIGHT-FILE]
//
// Without a copyright file, the package must be installed.
package main
