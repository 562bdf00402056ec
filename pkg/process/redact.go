package process

import (
	"strings"

	"github.com/sirupsen/logrus"

	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// withoutCommands redacts the commands of probes and hooks, which often contain passwords.
type withoutCommands struct{ logrus.Formatter }

// Format implements logrus.Formatter.
func (f withoutCommands) Format(e *logrus.Entry) ([]byte, error) {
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
