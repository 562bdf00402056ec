package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// errDeclined is returned by confirm if the user does not answer yes.
var errDeclined = errors.New("canceled; nothing was changed")

// yesFlag returns the flag of commands that call confirm.
func yesFlag() cli.Flag {
	return &cli.BoolFlag{Name: "yes", Aliases: []string{"y"}, Usage: "Do not ask for confirmation on a terminal", DisableDefaultText: true}
}

// confirm prints what a command is about to replace or delete, and asks whether to continue. It asks
// only if the input is a terminal, so that scripts keep working.
func confirm(c *cli.Context, consequence string) error {
	if !asks(c) {
		return nil
	}
	terminal, err := openTerminal()
	if err != nil {
		return err
	}
	defer terminal.Close()
	return ask(c.Context, c.App.Reader.(*os.File), terminal, consequence)
}

// choose prints a situation, and asks a question whose default is yes. Call it only if asks is true.
func choose(c *cli.Context, situation, question string) (bool, error) {
	terminal, err := openTerminal()
	if err != nil {
		return false, err
	}
	defer terminal.Close()
	fmt.Fprintln(terminal, printable.Text(situation))
	return askWithDefault(c.Context, c.App.Reader.(*os.File), terminal, question)
}

// openTerminal opens the terminal for a question, because the output may go to a pipe or a file.
func openTerminal() (*os.File, error) {
	terminal, err := os.OpenFile("/dev/tty", os.O_WRONLY, 0)
	if err != nil {
		return nil, fmt.Errorf("ask for confirmation: %w; pass --yes to continue without it", err)
	}
	return terminal, nil
}

// askWithDefault repeats a question until the answer is yes, no or an empty line. It returns errDeclined
// if the input or ctx ends.
func askWithDefault(ctx context.Context, input *os.File, w io.Writer, question string) (bool, error) {
	for {
		fmt.Fprintf(w, "%s [Y/n] ", question)
		answer := readLine(ctx, input)
		if !strings.HasSuffix(answer, "\n") {
			fmt.Fprintln(w)
			return false, errDeclined
		}
		switch strings.ToLower(strings.TrimSpace(answer)) {
		case "", "y", "yes":
			return true, nil
		case "n", "no":
			return false, nil
		}
	}
}

// asks reports whether confirm would ask.
func asks(c *cli.Context) bool {
	input, isFile := c.App.Reader.(*os.File)
	return !c.Bool("yes") && isFile && isForeground(input)
}

// isForeground reports whether this process can read from a terminal. The kernel stops a background
// process that tries.
func isForeground(terminal *os.File) bool {
	group, err := unix.IoctlGetUint32(int(terminal.Fd()), unix.TIOCGPGRP)
	return err == nil && int(group) == unix.Getpgrp()
}

// ask returns nil if the next line of input is yes.
func ask(ctx context.Context, input *os.File, w io.Writer, consequence string) error {
	fmt.Fprintf(w, "%s\nContinue? [y/N] ", printable.Text(consequence))
	answer := readLine(ctx, input)
	if !strings.HasSuffix(answer, "\n") {
		fmt.Fprintln(w)
	}
	switch strings.ToLower(strings.TrimSpace(answer)) {
	case "y", "yes":
		return nil
	}
	return errDeclined
}

// readLine returns the next line of a terminal, or "" if ctx is done first.
func readLine(ctx context.Context, input *os.File) string {
	const milliseconds = 100
	for ctx.Err() == nil {
		ready, err := unix.Poll([]unix.PollFd{{Fd: int32(input.Fd()), Events: unix.POLLIN}}, milliseconds)
		if ready == 0 || errors.Is(err, unix.EINTR) {
			continue
		}
		line := make([]byte, 4096) // the longest line of a terminal
		n, _ := input.Read(line)   // without a line the answer is no
		return string(line[:n])
	}
	return ""
}
