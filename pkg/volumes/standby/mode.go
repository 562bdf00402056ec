package standby

import "strings"

// Annotation asks for a standby copy of a claim. Its value is a Mode.
const Annotation = "kelp.io/standby"

// Mode says who promotes a copy. It is "" for a claim without the annotation.
type Mode string

// The modes.
const (
	Manual Mode = "manual"
	Auto   Mode = "auto"
	// Invalid begins no pair, and ends none: a typing error must not cost a copy.
	Invalid Mode = "invalid"
)

// ModeOf returns the mode in the annotations of a claim.
func ModeOf(annotations map[string]string) Mode {
	value, found := annotations[Annotation]
	if !found {
		return ""
	}
	mode := Mode(strings.ToLower(strings.TrimSpace(value)))
	if !mode.WantsCopy() {
		return Invalid
	}
	return mode
}

// WantsCopy reports whether the mode is Manual or Auto.
func (m Mode) WantsCopy() bool { return m == Manual || m == Auto }
