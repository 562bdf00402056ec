package cli

import (
	"cmp"
	"fmt"
	"os"
	"strings"

	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/backup/setup"
)

// prompt asks for a value. It returns errDeclined if the input ends. Call it only if asks is true.
func prompt(c *cli.Context, q setup.Question) (string, error) {
	terminal, err := openTerminal()
	if err != nil {
		return "", err
	}
	defer terminal.Close()
	if q.Secret {
		show, err := hideInput(terminal)
		if err != nil {
			return "", fmt.Errorf("hide input: %w", err)
		}
		defer show()
	}
	if q.Default != "" {
		q.Text += " [" + q.Default + "]"
	}
	for {
		fmt.Fprint(terminal, q.Text+": ")
		line := readLine(c.Context, c.App.Reader.(*os.File))
		if !strings.HasSuffix(line, "\n") {
			fmt.Fprintln(terminal)
			return "", errDeclined
		}
		if answer := cmp.Or(strings.TrimSpace(line), q.Default); answer != "" {
			return answer, nil
		}
	}
}

// hideInput turns the echo off until show is called. With term.ReadPassword, a signal could not end the
// question.
func hideInput(terminal *os.File) (show func(), err error) {
	fd := int(terminal.Fd())
	before, err := unix.IoctlGetTermios(fd, unix.TCGETS)
	if err != nil {
		return nil, err
	}
	hidden := *before
	hidden.Lflag &^= unix.ECHO
	hidden.Lflag |= unix.ECHONL
	show = func() { _ = unix.IoctlSetTermios(fd, unix.TCSETS, before) } // fails if the terminal is gone
	return show, unix.IoctlSetTermios(fd, unix.TCSETS, &hidden)
}
