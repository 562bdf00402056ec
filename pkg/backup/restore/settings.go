package restore

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
)

// portable are the settings of one node, or their sections, that also fit another machine. A setting
// that is not listed is left out and reported. Taints would keep pods from the only node.
var portable = []string{
	"debug", "profiling", "log", "node.labels", "api.httpsPort", "api.tlsSANs", "s3", "gateway", "kubeconfig.path", "kubeconfig.mode",
	"kubelet.configDir", "containerd.configDir", "containerd.registries", "args",
}

// tokenSettings are not restored, because the cluster's keys contain the tokens.
var tokenSettings = []string{"token", "tokenFile", "agentToken", "agentTokenFile"}

// s3Credentials are the settings that give access to the bucket. Those of this machine replace the old ones,
// except for a Secret that further servers need.
var s3Credentials = []string{"s3.credentialsFile", "s3.accessKey", "s3.secretKey", "s3.sessionToken", "s3.instanceRole", "s3.authFrom"}

// fromSnapshot is the origin of restored settings.
var fromSnapshot = config.Origin{File: "snapshot"}

func within(sections []string, path string) bool {
	return slices.ContainsFunc(sections, func(s string) bool { return path == s || strings.HasPrefix(path, s+".") })
}

// settingsPlan decides which settings of a snapshot a new machine gets.
type settingsPlan struct {
	own     config.Config // completed
	origins config.Origins
	host    config.Host

	old     config.Config
	taken   []string // paths of the old settings to apply
	leftOut []string // one phrase each
}

// readOld sets the configuration of the old server: the cluster's settings, and its own from a file.
func (p *settingsPlan) readOld(cluster map[string][]string, file []byte) {
	old, _, loadErr := config.Load(config.LoadOptions{File: os.DevNull, Replacement: &config.Text{Name: backup.SettingsFile, Data: file}})
	old, err := old.WithClusterSettings(cluster, nil)
	if err := errors.Join(loadErr, err); err != nil { // settings of a newer version
		p.leftOut = append(p.leftOut, strings.Split(err.Error(), "\n")...)
	}
	p.old = old
}

// dropMachineArguments leaves out the arguments of components that identify the old machine.
func (p *settingsPlan) dropMachineArguments(addresses []netip.Addr) {
	patterns := []string{`^(--)?provider-id=`}
	for _, a := range addresses {
		if !slices.Contains(p.own.Node.IPs, a) {
			patterns = append(patterns, `[^0-9a-f.:]`+regexp.QuoteMeta(a.String())+`($|[^0-9a-f])`)
		}
	}
	specific := regexp.MustCompile(strings.Join(patterns, "|"))
	lists := backup.ArgumentLists(&p.old)
	for _, path := range slices.Sorted(maps.Keys(lists)) {
		*lists[path] = slices.DeleteFunc(*lists[path], func(argument string) bool {
			if specific.MatchString(argument) {
				p.leaveOut(path, argument, "belongs to the old machine")
			}
			return specific.MatchString(argument)
		})
	}
}

func (p *settingsPlan) leaveOut(path, value, reason string) {
	p.leftOut = append(p.leftOut, fmt.Sprintf("%s: %s (%s)", path, value, reason))
}

func (p *settingsPlan) setHere(path string) bool {
	origin, set := p.origins[path]
	return set && !origin.Computed
}

// choose takes each old setting that is not the default, fits this machine and is not set here.
func (p *settingsPlan) choose() {
	standard := config.Default()
	standard.Network.ServiceCIDRs = p.old.Network.ServiceCIDRs
	if completed, _ := standard.Complete(p.host); slices.Equal(completed.Network.ClusterDNS, p.old.Network.ClusterDNS) {
		p.old.Network.ClusterDNS = nil // it was computed
	}
	differs := config.Settings(config.Diff(p.own, nil, p.old, nil))
	ownCredentials := slices.ContainsFunc(s3Credentials, p.setHere)
	for _, c := range config.Diff(config.Default(), nil, p.old, nil) {
		shared := c.Scope == "cluster" && c.Setting != "datastore.kind"
		fits := shared || within(portable, c.Setting)
		switch {
		case !slices.Contains(differs, c.Setting), slices.Contains(tokenSettings, c.Setting):
		case p.setHere(c.Setting):
			p.leaveOut(c.Setting, c.New, "this machine sets it in "+p.origins[c.Setting].String())
		case !fits:
			p.leaveOut(c.Setting, c.New, "belongs to the old machine")
		case c.Setting == "s3.authFrom" && p.keepsSecret():
			p.taken = append(p.taken, c.Setting)
		case ownCredentials && slices.Contains(s3Credentials, c.Setting):
			p.leaveOut(c.Setting, c.New, "this machine has its own credentials")
		default:
			p.taken = append(p.taken, c.Setting)
		}
	}
}

// keepsSecret reports whether the cluster stays with the bucket whose keys are in its Secret. Keys of this
// machine take precedence over those, but the role of an instance would not.
func (p *settingsPlan) keepsSecret() bool {
	hasOtherBucket := p.setHere("s3.bucket") && p.own.S3.Bucket != p.old.S3.Bucket
	sameEndpoint := strings.TrimPrefix(p.own.S3.Endpoint, "https://") == strings.TrimPrefix(p.old.S3.Endpoint, "https://")
	hasOtherStore := p.setHere("s3.endpoint") && !sameEndpoint
	return p.old.S3.Bucket != "" && !hasOtherBucket && !hasOtherStore && !p.own.S3.InstanceRole
}

// merged returns the completed configuration of this machine with some old settings, and its problems.
func (p *settingsPlan) merged(paths []string) (_ config.Config, problems []string) {
	origins := config.Origins{}
	var computed []string
	for path, origin := range p.origins {
		if origin.Computed {
			computed = append(computed, path)
		} else {
			origins[path] = origin
		}
	}
	for _, path := range paths {
		origins[path] = fromSnapshot
	}
	loaded := p.own.Merge(config.Default(), computed).Merge(p.old, paths)
	cfg, incomplete := loaded.Complete(p.host)
	if err := errors.Join(cfg.Validate(origins.WithComputed(loaded, cfg)), incomplete); err != nil {
		problems = strings.Split(strings.ReplaceAll(err.Error(), fromSnapshot.String(), "snapshot"), "\n")
	}
	return cfg, problems
}

// result returns the configuration with the chosen settings. It leaves out those with which this machine
// could not start, unless the restored objects depend on them.
func (p *settingsPlan) result() (config.Config, error) {
	for {
		cfg, problems := p.merged(p.taken)
		if len(problems) == 0 {
			return cfg, nil
		}
		if !p.dropOne(problems) {
			return cfg, fmt.Errorf("the settings of the snapshot do not fit this machine: %s", strings.Join(problems, "\n"))
		}
	}
}

// dropOne leaves out a setting that causes one of the problems, and reports whether there is one.
func (p *settingsPlan) dropOne(problems []string) bool {
	for _, c := range config.Diff(config.Default(), nil, p.old, nil) {
		if !slices.Contains(p.taken, c.Setting) || c.TakesEffect == config.Never {
			continue
		}
		others := slices.DeleteFunc(slices.Clone(p.taken), func(path string) bool { return path == c.Setting })
		_, left := p.merged(others)
		// A mistake in a setting of the user is an error, also if an old setting reveals it.
		solved := slices.DeleteFunc(slices.Clone(problems), func(problem string) bool {
			return slices.Contains(left, problem) || !strings.HasPrefix(problem, "snapshot: ")
		})
		if len(left) < len(problems) && len(solved) > 0 {
			p.taken = others
			p.leaveOut(c.Setting, c.New, strings.TrimPrefix(solved[0], "snapshot: "+c.Setting+": "))
			return true
		}
	}
	return false
}

// toWrite returns the paths of the settings that the configuration file needs: the old ones, and those
// of the cluster and its bucket that only the command's flags and variables have.
func (p *settingsPlan) toWrite() (paths []string) {
	for _, f := range config.Fields() {
		origin := p.origins[f.Path]
		shared := f.Scope == "cluster" && !f.Secret
		lasting := shared || within([]string{"s3", "alerts"}, f.Path)
		onlyInCommand := lasting && cmp.Or(origin.Flag, origin.Env) != ""
		if slices.Contains(p.taken, f.Path) || onlyInCommand {
			paths = append(paths, f.Path)
		}
	}
	return paths
}

// checkSettings returns an error if the configuration contradicts the cluster's settings, such as
// address ranges, which are part of the restored objects.
func checkSettings(cfg config.Config, s *snapshotfile.Snapshot) error {
	var problems []error
	mine := cfg.ClusterSettings()
	for _, f := range config.Fields() {
		its, found := s.Settings[f.Path]
		if !found || f.Scope != "cluster" || f.Change != "never" || strings.HasPrefix(f.Path, "datastore.") || slices.Equal(its, mine[f.Path]) {
			continue
		}
		problems = append(problems, fmt.Errorf("snapshot %s: the cluster has %s %s, but this machine is configured with %s: use the cluster's value", s.File, f.Path, strings.Join(its, ","), strings.Join(mine[f.Path], ",")))
	}
	return errors.Join(problems...)
}
