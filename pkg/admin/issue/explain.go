package issue

import (
	"slices"
	"strings"
)

// Suspect is something that a failing application depends on.
type Suspect struct {
	// Text is a fault that was observed, such as a variable that names no Service. It can be empty.
	Text string
	// Proven is set if Text shows how the failure happens. Otherwise the program may not need the suspect.
	Proven bool
	// Fact is what another finding shows if it knows what is wrong with the suspect.
	Fact Fact
	// Hint is set if that finding proves nothing. The failure then keeps its cause, and gets this detail.
	// Without a Fact, it always gets this detail.
	Hint string
}

// Explain gives each failure the faults of its suspects as its cause. What was its cause becomes a
// detail. A warning or a note that explains a failure moves into it with its advice, and leaves the list.
func Explain(findings []Issue) (list []Issue) {
	explained := slices.Clone(findings)
	moved := map[int]bool{}
	for i, f := range findings {
		var proven, causes, next []string
		var taken []int
		for _, s := range f.Suspects {
			switch {
			case s.Proven:
				proven = append(proven, s.Text)
			case s.Text != "":
				causes = append(causes, s.Text)
			}
			if s.Fact == "" && s.Hint != "" {
				explained[i] = explained[i].WithDetail(s.Hint)
			}
			for at, other := range findings {
				canMove := other.Level == Warning || other.Level == Note
				if !canMove || !slices.Contains(other.facts, s.Fact) || slices.Contains(taken, at) {
					continue
				}
				if s.Hint != "" {
					explained[i] = explained[i].WithDetail(s.Hint)
					continue
				}
				taken = append(taken, at)
				moved[at] = true
				causes = append(causes, other.Line())
				next = append(next, other.Next...)
			}
		}
		if len(proven)+len(causes) > 0 {
			explained[i] = explained[i].because(describeCauses(proven, causes), next)
		}
	}
	for i, f := range explained {
		if !moved[i] {
			list = append(list, f)
		}
	}
	return list
}

// describeCauses states the proven causes, and the other causes with doubt.
func describeCauses(proven, possible []string) string {
	switch {
	case len(possible) == 0:
		return strings.Join(proven, "; ")
	case len(proven) == 0:
		return "it may fail because " + strings.Join(possible, "; ")
	}
	return strings.Join(proven, "; ") + "; it may also fail because " + strings.Join(possible, "; ")
}

func (f Issue) because(cause string, next []string) Issue {
	if f.Cause != "" {
		f.Details = slices.Concat([]string{f.Cause}, f.Details)
	}
	f.Cause = cause
	f.Next = slices.Concat(next, f.Next)
	return f
}

// WithDetail returns the finding with a further detail, unless it already has that detail.
func (f Issue) WithDetail(detail string) Issue {
	if !slices.Contains(f.Details, detail) {
		f.Details = slices.Concat(f.Details, []string{detail})
	}
	return f
}
