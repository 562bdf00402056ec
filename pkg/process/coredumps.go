package process

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/child"
)

// LimitCoreDumps gives the service of an earlier release the soft limit of 0 that the current one has,
// because an upgrade replaces only the binary. Containers inherit it. A limit of the user stays.
func LimitCoreDumps(ctx context.Context, service string) error {
	var limit unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_CORE, &limit); err != nil {
		return fmt.Errorf("read limit of core dumps: %w", err)
	}
	if limit.Cur != unix.RLIM_INFINITY || !hasFormerCoreLimit(definitionOf(ctx, service)) {
		return nil
	}
	limit.Cur = 0
	if err := unix.Setrlimit(unix.RLIMIT_CORE, &limit); err != nil {
		return fmt.Errorf("lower limit of core dumps: %w", err)
	}
	return nil
}

// definitionOf returns the files that define a service, with the user's additions. It returns "" if
// this process is no service, or if they cannot be read.
func definitionOf(ctx context.Context, service string) string {
	if os.Getenv("RC_SVCNAME") != "" {
		var all []byte
		for _, file := range []string{"/etc/init.d/" + service, "/etc/conf.d/" + service, "/etc/rc.conf"} {
			text, _ := os.ReadFile(file)
			all = append(all, text...)
		}
		return string(all)
	}
	if notifySocket == "" {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	text, _ := child.Output(ctx, "systemctl", "cat", service)
	return text
}

// coreSetting matches a line of systemd or OpenRC that sets the limit.
var coreSetting = regexp.MustCompile(`(?m)^\s*(LimitCORE\s*=|rc_ulimit=.*-c)`)

// hasFormerCoreLimit reports whether only the lines of an earlier release set the limit.
func hasFormerCoreLimit(definition string) bool {
	for _, former := range []string{"LimitNPROC=infinity\nLimitCORE=infinity\n", `"-p unlimited" "-c unlimited"`} {
		if before, after, found := strings.Cut(definition, former); found {
			return !coreSetting.MatchString(before + after)
		}
	}
	return false
}
