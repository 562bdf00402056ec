package cli

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/hint"
)

// typedLine is the key in App.Metadata of the command line in its original order.
const typedLine = "line"

// withoutStrayWords returns an action that names a word that belongs to no flag. The error does not name the
// command, because its users have typed install.sh.
func withoutStrayWords(action cli.ActionFunc) cli.ActionFunc {
	return func(c *cli.Context) error {
		if c.NArg() <= 1 {
			return action(c)
		}
		line, _ := c.App.Metadata[typedLine].([]string)
		words := line[slices.Index(line, c.Command.Name)+1:]
		for i := 0; i < len(words); i++ {
			if !isFlag(words[i]) || words[i] == "--" {
				return strayWord(c.Command.Flags, words[:i], words[i])
			}
			if valueFlag(c.Command.Flags, words[i]) != "" {
				i++
			}
		}
		return action(c)
	}
}

// strayWord returns the error for a word that follows other words, and is not the value of a flag.
func strayWord(flags []cli.Flag, before []string, word string) error {
	const form = "write each flag as --flag=value"
	if word == "server" || word == "agent" {
		return hint.New(fmt.Sprintf("unexpected argument %q", word), "put it before the flags, and "+form)
	}
	flag, place, start := "", "before the flags", 0
	for i, earlier := range before {
		if name, _, _ := strings.Cut(earlier, "="); isKnownFlag(flags, name) { // a secret can start with a dash, too
			flag, place, start = name, "after "+name, i
		}
	}
	if config.MayBeSecret(before[start:], word) {
		message := fmt.Sprintf("unexpected argument %s, which is not shown because it may be a secret", place)
		return hint.New(message, form+", with quotes around a value that contains spaces")
	}
	advice := form
	_, err := strconv.ParseBool(word)
	isBoolean := err == nil
	switch {
	case isList(flags, flag):
		advice += fmt.Sprintf(", and repeat it for each value: %s=%s", flag, word)
	case flag != "" && valueFlag(flags, flag) == "" && isBoolean:
		advice += fmt.Sprintf(": %s=%s", flag, word)
	}
	return hint.New(fmt.Sprintf("unexpected argument %q %s", word, place), advice)
}

func isKnownFlag(flags []cli.Flag, word string) bool {
	return isFlag(word) && slices.ContainsFunc(flags, func(f cli.Flag) bool { return slices.Contains(f.Names(), strings.TrimLeft(word, "-")) })
}

// isList reports whether a word is a flag that can be repeated.
func isList(flags []cli.Flag, word string) bool {
	f, found := config.FieldByFlag(valueFlag(flags, word))
	return found && f.List
}
