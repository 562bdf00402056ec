// Package packaging contains the files that are installed with the binary: systemd units, the
// OpenRC service, a rule for needrestart, and the scripts that stop and uninstall kelp. They are
// embedded in the binary, so that they always match its version. install.sh extracts them with
// "kelp packaging DIRECTORY", and the .deb and .rpm packages contain the same files.
package packaging

import "embed"

// FS contains the files.
//
//go:embed *.service *.openrc *.conf *.sh
var FS embed.FS
