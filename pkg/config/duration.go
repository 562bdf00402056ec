package config

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// ParseDuration parses a duration such as 90s, 1h30m, 7d or 1d12h. A day has 24 hours.
func ParseDuration(text string) (time.Duration, error) {
	days, rest, found := strings.Cut(text, "d")
	switch {
	case !found:
		days, rest = "0", text
	case rest == "":
		rest = "0"
	}
	n, daysErr := strconv.ParseUint(days, 10, 16)
	d, err := time.ParseDuration(rest)
	if daysErr != nil || err != nil {
		return 0, fmt.Errorf("%q is not a duration such as 90s, 1h30m or 7d", text)
	}
	return time.Duration(n)*24*time.Hour + d, nil
}

// Period is a Duration that can also be 0, which turns something off.
type Period time.Duration

// MarshalText returns the same as String.
func (p Period) MarshalText() ([]byte, error) { return Duration(p).MarshalText() }

// String returns the period without zero units.
func (p Period) String() string { return Duration(p).String() }

// UnmarshalText parses 0, or a positive duration such as 7d.
func (p *Period) UnmarshalText(text []byte) error {
	if d, err := ParseDuration(string(text)); err == nil && d == 0 {
		*p = 0
		return nil
	}
	return (*Duration)(p).UnmarshalText(text)
}
