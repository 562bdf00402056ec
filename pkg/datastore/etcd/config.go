package etcd

import (
	"flag"
	"fmt"
	"io"
	"net/url"
	"strings"

	"github.com/kelp-project/kelp/pkg/internal/arguments"
	"go.etcd.io/etcd/server/v3/embed"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
)

// Merged returns the member's arguments, including those of the user.
func Merged(in Inputs) (*arguments.Set, error) {
	set := Args(in)
	flags := flag.NewFlagSet("etcd", flag.ContinueOnError)
	embed.NewConfig().AddFlags(flags)
	flags.VisitAll(func(f *flag.Flag) { set.Suggest(f.Name) })
	known := func(name string) bool { return flags.Lookup(name) != nil }
	if err := set.Merge(in.User, known); err != nil {
		return nil, err
	}
	_, _, err := parse(set)
	return set, err
}

// parse passes all arguments to the flag set of etcd.
func parse(set *arguments.Set) (*embed.Config, *flag.FlagSet, error) {
	cfg := embed.NewConfig()
	flags := flag.NewFlagSet("etcd", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	cfg.AddFlags(flags)
	for _, e := range set.Entries() {
		if flags.Lookup(e.Key) == nil {
			continue // initial-cluster-state, which embedConfig sets
		}
		value, _ := set.Get(e.Key)
		if err := flags.Set(e.Key, value); err != nil {
			return nil, nil, set.Problem(e.Key, err)
		}
		cfg.FlagsExplicitlySet[e.Key] = true
	}
	return cfg, flags, nil
}

// Check returns an error if etcd would reject its arguments when it starts.
func Check(in Inputs) error {
	set, err := Merged(in)
	if err != nil {
		return err
	}
	cfg, err := embedConfig(in, zapcore.NewNopCore())
	if err != nil {
		return err
	}
	return set.Explain(cfg.Validate())
}

// embedConfig returns the configuration of etcd for the inputs. etcd's flag set parses most
// arguments; those that it only declares are copied here, as etcd's main function does.
func embedConfig(in Inputs, core zapcore.Core) (*embed.Config, error) {
	set, err := Merged(in)
	if err != nil {
		return nil, err
	}
	cfg, flags, err := parse(set)
	if err != nil {
		return nil, err
	}
	for urls, texts := range map[*[]url.URL][]string{
		&cfg.ListenClientUrls: in.ClientURLs(), &cfg.AdvertiseClientUrls: {in.advertised()},
		&cfg.ListenPeerUrls: {in.PeerURL()}, &cfg.AdvertisePeerUrls: {in.PeerURL()},
		&cfg.ListenClientHttpUrls: {in.HTTPURL()},
		&cfg.ListenMetricsUrls:    strings.Fields(strings.ReplaceAll(flags.Lookup("listen-metrics-urls").Value.String(), ",", " ")),
	} {
		*urls = nil
		for _, text := range texts {
			u, err := url.Parse(text)
			if err != nil {
				return nil, fmt.Errorf("parse etcd URL: %w", err)
			}
			*urls = append(*urls, *u)
		}
	}
	if suites := flags.Lookup("cipher-suites").Value.String(); suites != "" {
		cfg.CipherSuites = strings.Split(suites, ",")
	}
	if _, err := fmt.Sscan(flags.Lookup("max-concurrent-streams").Value.String(), &cfg.MaxConcurrentStreams); err != nil {
		return nil, fmt.Errorf("etcd argument max-concurrent-streams: %w", err)
	}
	cfg.ClusterState = in.initialState()
	cfg.ForceNewCluster = in.ForceNew
	cfg.ZapLoggerBuilder = embed.NewZapLoggerBuilder(zap.New(core))
	return cfg, nil
}
