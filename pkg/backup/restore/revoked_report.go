package restore

import "strings"

// Revoked is what was valid in the snapshot, and stays invalid.
type Revoked struct {
	Tokens   []string // IDs
	Machines []string // evicted ones
	Keys     []string // the machines whose former keys stay invalid
	Users    []string
	CAs      bool // a new machine has got the CAs of a later snapshot, which distrust those of this one
}

// String returns one line, or "" if nothing stays invalid.
func (r Revoked) String() string {
	var parts []string
	add := func(noun string, names []string) {
		if len(names) > 1 {
			noun += "s"
		}
		if len(names) > 0 {
			parts = append(parts, noun+" "+strings.Join(names, ", "))
		}
	}
	add("token", r.Tokens)
	add("evicted machine", r.Machines)
	add("former keys of machine", r.Keys)
	add("certificates of user", r.Users)
	if r.CAs {
		parts = append(parts, "the old CAs")
	}
	if len(parts) == 0 {
		return ""
	}
	return "Revoked after the snapshot, and still invalid: " + strings.Join(parts, "; ") + "."
}
