package process

import (
	"fmt"
	"strings"

	"github.com/sirupsen/logrus"

	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// withoutSecrets redacts the commands of probes and hooks, and the values that parsers reject. Both often contain passwords.
type withoutSecrets struct{ logrus.Formatter }

// Format implements logrus.Formatter.
func (f withoutSecrets) Format(e *logrus.Entry) ([]byte, error) {
	e.Message = printable.RedactValue(e.Message) // logrus formats a copy of the entry and its fields
	for key, value := range e.Data {
		switch value.(type) {
		case string, error:
			text := fmt.Sprint(value)
			if redacted := printable.RedactValue(text); redacted != text {
				e.Data[key] = redacted
			}
		}
	}
	line, err := f.Formatter.Format(e)
	return []byte(printable.RedactCommands(string(line))), err
}

// containsObject reports whether a message is that of kine about a failed write. The datastore logs the key and
// the error instead.
//
// Upstream (kine 0.17.10) logs the whole request. Remove this when it logs only the key.
// TestFailedWriteOfKineIsNotLogged fails without it.
func containsObject(message string) bool {
	return strings.HasPrefix(message, "error in txn ") || strings.HasPrefix(message, "error in put ")
}
