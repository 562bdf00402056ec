package inotify

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// Dir contains the limits.
const Dir = "/proc/sys/fs/inotify"

// Recommended limits. kelp uses about 30 instances, and other programs of root some dozens.
const (
	MinInstances = 256
	MinWatches   = 65536
)

// Raise sets each limit in dir that is below its recommended value to twice that value.
func Raise(dir string) error {
	for name, least := range map[string]int{"max_user_instances": MinInstances, "max_user_watches": MinWatches} {
		path := filepath.Join(dir, name)
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		limit, err := strconv.Atoi(strings.TrimSpace(string(text)))
		if err == nil && limit < least {
			err = os.WriteFile(path, []byte(strconv.Itoa(2*least)), 0o644)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
