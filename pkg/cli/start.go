package cli

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"io/fs"
	"os"
	"strings"

	"github.com/containerd/log"
	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/backup/drill"
	"github.com/kelp-project/kelp/pkg/cluster/identity"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/config/reload"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/process/lastexit"
)

// lastConfig returns the last valid configuration of the machine to which a configuration belongs.
// That can be invalid or incomplete, because only the data directory is used. The error is
// fs.ErrNotExist if kelp was never ready on this machine.
func lastConfig(of config.Config) (config.Config, config.Origins, error) {
	// With another data directory, kelp would not start its own cluster.
	record, _ := identity.Read(of.Paths()) // a start reports a damaged record
	var err error
	for _, dir := range []string{of.DataDir, cmp.Or(record.DataDir, config.Default().DataDir)} {
		of.DataDir = dir
		if _, err = os.Stat(of.Paths().LastConfig); err == nil { // the directory may have been moved since
			return buildConfig(config.LoadOptions{File: of.Paths().LastConfig, Flags: map[string][]string{"data-dir": {dir}}})
		}
		if !errors.Is(err, fs.ErrNotExist) {
			break
		}
	}
	return config.Config{}, nil, err
}

// admit compares a start with what the machine remembers. After an error, the last valid configuration
// stays in the source only if it names another data directory: otherwise it cannot help.
func admit(start identity.Start, source reload.Source) (reload.Source, error) {
	err := identity.Admit(start)
	if err != nil && source.Last != nil && source.Last.DataDir == start.Paths.DataDir {
		source.Last = nil
	}
	return source, err
}

// withLast adds the last valid configuration to the source of a start.
func withLast(source reload.Source, loaded config.Config) reload.Source {
	if last, origins, err := lastConfig(loaded); err == nil {
		source.Last, source.LastOrigins = &last, origins
	}
	return source
}

// fallBack returns the last valid configuration and its source after an error about the current one.
// It returns the error if there is none, or if it was used already.
func fallBack(source reload.Source, reason error) (config.Config, reload.Source, error) {
	if source.Last == nil || source.Invalid != "" {
		return config.Config{}, source, reason
	}
	source.Invalid, source.Origins = locateVariables(reason).Error(), source.LastOrigins
	return *source.Last, source, nil
}

// runValid calls run with a configuration and, if that is invalid, with the last valid one. A new
// version that is on trial must accept the current one.
func runValid(ctx context.Context, cfg config.Config, source reload.Source, onTrial bool, run func(config.Config, reload.Source) error) error {
	for _, notice := range source.Origins.Notices() {
		log.G(ctx).WithField("reason", notice).Info("read setting of k3s")
	}
	if err := reload.ProtectSecrets(source.File, cfg); err != nil {
		log.G(ctx).WithError(err).Warn("failed to hide secrets from other users")
	}
	logInvalid(ctx, source)
	err := run(cfg, source)
	var invalid *reload.InvalidError
	if onTrial || !errors.As(err, &invalid) || ctx.Err() != nil {
		return err
	}
	if source.Last != nil && len(config.Diff(*source.Last, source.LastOrigins, cfg, source.Origins)) == 0 {
		return err // the cause is the machine, such as a damaged database
	}
	last, source, none := fallBack(source, err)
	if none != nil {
		return err
	}
	logInvalid(ctx, source)
	if again := run(last, source); !errors.As(again, &invalid) {
		return again
	}
	return err // the cause is not the configuration
}

// isService reports whether an init system started this process. A user who runs kelp in a shell sees
// mistakes in the command.
func isService() bool { return os.Getenv("NOTIFY_SOCKET") != "" || os.Getenv("RC_SVCNAME") != "" }

// beginExitRecord starts the record of why a service ends. A user in a shell sees the error, and a start
// that is refused there changes nothing on the machine.
func beginExitRecord() {
	if isService() {
		_ = lastexit.Begin(config.Default().Paths().Exits) // kelp runs without it, and the log has the cause
	}
}

// recordExit records the error with which a server or an agent ends, unless it is nil.
func recordExit(err error) {
	if err == nil {
		return
	}
	p := health.From(err, health.StartFailed)
	p.Code = cmp.Or(health.DatastoreFault(p.Cause), p.Code)
	if errors.As(err, new(*identity.MismatchError)) {
		p.Code = health.DataMismatch
	}
	lastexit.Record(p)
}

// ignoreInService returns an error handler that starts a service with its last valid configuration if
// its command has an invalid flag.
func ignoreInService(start func(*cli.Context, error) error) cli.OnUsageErrorFunc {
	return func(c *cli.Context, err error, sub bool) error {
		if err = usageError(c, err, sub); !isService() {
			return err
		}
		service := cli.NewContext(c.App, pathFlags(os.Args), c)
		service.Command = c.Command
		return start(service, err)
	}
}

// pathFlags returns the flags with which kelp finds its last valid configuration, from arguments that
// cannot be parsed.
func pathFlags(args []string) *flag.FlagSet {
	set := flag.NewFlagSet("paths", flag.ContinueOnError)
	for name, short := range map[string]string{configFlag: "c", "data-dir": "d"} {
		set.String(name, "", "")
		for i, arg := range args {
			value, found := strings.CutPrefix(arg, "--"+name+"=")
			if !found && i+1 < len(args) && (arg == "--"+name || arg == "-"+short) {
				value, found = args[i+1], true
			}
			if found {
				_ = set.Set(name, value) // a string is never rejected
			}
		}
	}
	return set
}

// rejectFlags makes a source invalid because of a flag that kelp does not know. The flags after it
// are not known either.
func rejectFlags(source reload.Source, usage error) reload.Source {
	if usage != nil {
		source.Load = func(*config.Text) (config.Config, config.Origins, error) { return config.Config{}, nil, usage }
	}
	return source
}

func logInvalid(ctx context.Context, source reload.Source) {
	if source.Invalid != "" {
		log.G(ctx).WithField("path", source.File).WithField("reason", source.Invalid).Error("configuration is invalid, starting with the last valid one")
	}
}

// runningConfig is validConfig for commands that need the settings of the running kelp. In a drill,
// those that lead to the original do not apply.
func runningConfig(c *cli.Context) (config.Config, error) {
	cfg, invalid := orRegisteredAddresses(validConfig(c))
	cfg, err := drill.Effective(cfg)
	if invalid != nil || errors.Is(err, fs.ErrPermission) { // each command reports whether it needs root
		return cfg, invalid
	}
	return cfg, err
}

// validConfig is LoadConfig, but returns the last valid configuration if the current one is invalid.
func validConfig(c *cli.Context) (config.Config, error) {
	cfg, _, err := LoadConfig(c)
	if err == nil {
		return cfg, nil
	}
	last, _, lastErr := lastConfig(cfg)
	if lacksAddress(lastErr) && !lacksAddress(err) {
		return last, errors.Join(err, lastErr) // for orRegisteredAddresses
	}
	if lastErr != nil {
		return cfg, err
	}
	return last, nil
}
