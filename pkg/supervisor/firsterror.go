package supervisor

import "strings"

// retryError is the error of a retry that failed in another way than the first run. It can be a mere
// consequence of that run.
type retryError struct {
	error
	first string
}

// Error names the first error in the first line, because a panic continues with its stack.
func (e retryError) Error() string {
	text := e.error.Error()
	line, _, _ := strings.Cut(text, "\n")
	return line + " (first error: " + e.first + ")" + text[len(line):]
}

// Unwrap returns the error of the retry.
func (e retryError) Unwrap() error { return e.error }

// withFirst adds the first error of a series of failures to a later one.
func withFirst(err, first error) error {
	line, _, _ := strings.Cut(first.Error(), "\n")
	if strings.Contains(err.Error(), line) {
		return err
	}
	return retryError{err, line}
}

// passedProbe reports whether the last run of a component has passed a readiness probe.
func (s *Supervisor) passedProbe(p *part) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return p.Ready != nil && p.worked
}
