package packaging

import "os"

// packagedBinary is where the deb and the rpm have the binary. They have no kelp-uninstall.sh.
const packagedBinary = "/usr/bin/kelp"

// RemoveCommand returns what deletes kelp and its data on this machine, as a part of a sentence.
func RemoveCommand() string {
	if binary, _ := os.Executable(); binary == packagedBinary { // otherwise it is from install.sh
		return "apt-get purge kelp (for an rpm: dnf remove kelp, and remove the data directory)"
	}
	return "kelp-uninstall.sh"
}
