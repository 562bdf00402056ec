package cli

import (
	"strings"
	"testing"
)

// These mistakes are found before a token is created, and without a server.
func TestInvalidRequestsForUserDataAreRejected(t *testing.T) {
	for arguments, want := range map[string]string{
		"worker-2":                              "takes no arguments without -o cloud-init",
		"--install-url=https://example.test":    "requires -o cloud-init",
		"-o cloud-init -- --node-lable=a=b":     "is not a setting",
		"-o cloud-init -- --token=hunter2":      "the user data sets it",
		"-o cloud-init --install-url=ftp://a/b": "must start with https://",
		"--ephemeral --role=server":             "only agents can be ephemeral",
	} {
		_, err := run(t, append([]string{"token", "create"}, strings.Fields(arguments)...)...)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", arguments, err, want)
		}
	}
}
