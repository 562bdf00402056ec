// Package kelp embeds the files at the top of the repository that the binary needs.
package kelp

import _ "embed" // for go:embed

// InstallScript is install.sh. Servers send it to machines that install kelp from them.
//
//go:embed install.sh
var InstallScript string
