package inputs

import (
	"cmp"
	"slices"

	"github.com/kelp-project/kelp/pkg/config"
)

// Differences describes how the component's current inputs differ from earlier ones, each with its file.
// The current inputs are those of cfg. It names no values, because they can be secret. Rotated
// certificates are no difference.
func (c Component) Differences(earlier, current Set, cfg config.Config, origins config.Origins) []string {
	return append(c.changedSettings(earlier, current, cfg, origins), changedFiles(earlier, current)...)
}

func (c Component) changedSettings(earlier, current Set, cfg config.Config, origins config.Origins) []string {
	if earlier.Settings == current.Settings {
		return nil
	}
	before, beforeErr := earlier.config()
	now, nowErr := current.config()
	if cmp.Or(beforeErr, nowErr) != nil {
		return []string{"the settings have changed"}
	}
	var list []string
	for _, change := range config.Diff(before, nil, now, origins) {
		place := change.Setting
		if _, isSet := origins[change.Setting]; isSet {
			place = change.Origin + ": " + change.Setting
		}
		var arguments []string
		if c.arguments != nil && change.Setting == c.Settings[0] {
			arguments = changedArguments(c.argumentsIn(before), c.argumentsIn(now), place, func(argument string) string {
				return origins.Argument(cfg, c.program, argument)
			})
		}
		if len(arguments) == 0 { // it is another setting, or only the order has changed
			arguments = []string{place + " has changed"}
		}
		list = append(list, arguments...)
	}
	return list
}

// changedArguments describes the changes in a list. Place is that of the list, and originOf returns the
// place of a current argument.
func changedArguments(before, now []string, place string, originOf func(string) string) []string {
	var list []string
	for _, argument := range now {
		if slices.Contains(before, argument) {
			continue
		}
		name, _ := splitArgument(argument)
		change := " is new"
		if hasArgument(before, name) {
			change = " has changed"
		}
		list = append(list, cmp.Or(originOf(argument), place)+": the argument "+name+change)
	}
	for _, argument := range before {
		if name, _ := splitArgument(argument); !hasArgument(now, name) {
			list = append(list, place+": the argument "+name+" was removed")
		}
	}
	return list
}

func hasArgument(list []string, wanted string) bool {
	return slices.ContainsFunc(list, func(argument string) bool {
		name, _ := splitArgument(argument)
		return name == wanted
	})
}

func changedFiles(earlier, current Set) []string {
	var list []string
	for _, now := range current.Files {
		before, existed := earlier.file(now.Path)
		switch {
		case !existed:
			list = append(list, now.Path+" is new")
		case before.equal(now), areCertificates(before.Data) && areCertificates(now.Data):
		default:
			list = append(list, now.Path+" has changed")
		}
	}
	for _, before := range earlier.Files {
		if _, exists := current.file(before.Path); !exists {
			list = append(list, before.Path+" is missing or no longer used")
		}
	}
	return list
}
