package cli

import (
	"flag"

	"github.com/urfave/cli/v2"
)

// sharedFlag is a flag that parallel tests can use. urfave/cli has one help flag for the process, and
// writes to a flag whenever it parses a command line.
type sharedFlag struct{ *cli.BoolFlag }

func (f sharedFlag) Apply(set *flag.FlagSet) error {
	own := *f.BoolFlag
	return own.Apply(set)
}
