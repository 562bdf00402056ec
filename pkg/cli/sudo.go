package cli

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/process/localapi"
)

var errNotRoot = localapi.ErrNotRoot

// advisingSudo returns an action that reports a lack of privileges in the same words as all others.
func advisingSudo(action cli.ActionFunc) cli.ActionFunc {
	return func(c *cli.Context) error {
		err := action(c)
		if os.Geteuid() != 0 && needsRoot(err, os.Args) {
			return errNotRoot
		}
		return err
	}
}

// needsRoot reports whether an error is about privileges, and not about a file that the user named.
func needsRoot(err error, args []string) bool {
	var file *fs.PathError
	if errors.As(err, &file) && slices.ContainsFunc(args, func(a string) bool { return strings.HasSuffix(a, file.Path) }) {
		return false
	}
	return errors.Is(err, fs.ErrPermission) || errors.Is(err, errNotRoot)
}

// checkRuntimeAccess returns errNotRoot if a tool would connect to a socket that this user cannot open.
func checkRuntimeAccess(endpoint string, args []string) error {
	withoutSocket := []string{"help", "completion", "-h", "--help", "-v", "--version", "--address", "-r", "--runtime-endpoint"}
	for _, argument := range args {
		if name, _, _ := strings.Cut(argument, "="); slices.Contains(withoutSocket, name) {
			return nil
		}
	}
	if len(args) > 0 && errors.Is(unix.Access(strings.TrimPrefix(endpoint, "unix://"), unix.W_OK), fs.ErrPermission) {
		return errNotRoot
	}
	return nil
}
