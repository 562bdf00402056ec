package restore

import (
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/internal/arguments"
)

// part is what a new machine gets or leaves out as a whole: a drop-in, or arguments of one component.
type part struct {
	dropIn    string // its path; "" for arguments
	setting   string // the path of the arguments, such as args.apiserver
	arguments []string
}

// families are the arguments that only work together, by the start of their names. An issuer without its
// required claims or without its CA, for example, would let more users in.
var families = [][]string{
	{"oidc-"}, {"authentication-token-webhook-"}, {"image-credential-provider-"}, {"tls-cert-file", "tls-private-key-file"},
}

// indispensable are the arguments that a restore never leaves out, by the start of their names. Without
// them, the restored objects would be unreadable, or the cluster would allow what it has forbidden.
// Without an argument for authentication, it only lets fewer users in.
var indispensable = []string{
	"encryption-provider-", "etcd-", "storage-", "authorization-", "admission-control", "enable-admission-plugins",
}

// nameStartsWith reports whether the name of an argument has one of the prefixes.
func nameStartsWith(argument string, prefixes []string) bool {
	name := strings.ReplaceAll(strings.TrimPrefix(argument, "--"), "_", "-")
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

// partsOf returns the arguments of a setting that a restore can leave out.
func partsOf(setting string, arguments []string) (parts []*part) {
	byFamily := map[int]*part{}
	for _, argument := range arguments {
		if nameStartsWith(argument, indispensable) {
			continue
		}
		family := slices.IndexFunc(families, func(prefixes []string) bool { return nameStartsWith(argument, prefixes) })
		p := byFamily[family]
		if p == nil || family < 0 {
			p = &part{setting: setting}
			byFamily[family] = p
			parts = append(parts, p)
		}
		p.arguments = append(p.arguments, argument)
	}
	return parts
}

// isBlamed reports whether an error, or one of those that it joins, is about an argument of the part.
func (p *part) isBlamed(err error) bool {
	return slices.ContainsFunc(blamedArguments(err), func(argument string) bool { return slices.Contains(p.arguments, argument) })
}

// blamedArguments returns the arguments that an error rejects.
func blamedArguments(err error) (blamed []string) {
	switch e := err.(type) {
	case *arguments.Problem:
		return []string{e.Argument}
	case interface{ Unwrap() error }:
		return blamedArguments(e.Unwrap())
	case interface{ Unwrap() []error }:
		for _, one := range e.Unwrap() {
			blamed = append(blamed, blamedArguments(one)...)
		}
	}
	return blamed
}

// omission is a part that is left out, and the mistake that it causes.
type omission struct {
	*part
	cause error
}

// chooseOmissions returns as few parts as it can, without which a check passes. The check gets the parts to
// leave out. If it fails without all of them, too, chooseOmissions returns that error.
func chooseOmissions(parts []*part, check func(without []*part) error) ([]omission, error) {
	var without []*part
	left := slices.Clone(parts)
	for err := check(without); err != nil; err = check(without) {
		if len(left) == 0 {
			return nil, err
		}
		// Not each error names its argument. Then the parts go in their order.
		next := max(0, slices.IndexFunc(left, func(p *part) bool { return p.isBlamed(err) }))
		without = append(without, left[next])
		left = slices.Delete(left, next, next+1)
	}
	// A part that comes back can be what another one needs.
	for {
		var omissions []omission
		before := slices.Clone(without)
		for _, p := range before {
			others := slices.DeleteFunc(slices.Clone(without), func(other *part) bool { return other == p })
			if err := check(others); err != nil {
				omissions = append(omissions, omission{p, err})
			} else {
				without = others
			}
		}
		if len(without) == len(before) {
			return omissions, nil
		}
	}
}
