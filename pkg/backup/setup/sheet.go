package setup

import (
	"cmp"
	"context"
	"encoding/pem"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/version"
)

// Where the user puts the files on the new machine.
const (
	tokenFile = "/root/token"
	keysFile  = "/etc/kelp/s3"
	caFile    = "/etc/kelp/s3-ca.crt"
)

// sheetTitle starts each sheet.
const sheetTitle = "RECOVERY SHEET for "

// Sheet says how to recover a cluster on a new machine.
type Sheet struct {
	config          config.Config
	ca              string // of the store, if that is private
	servers, agents int
	onDataDisk      []string // the servers that have the directory on a disk of their data
	otherDirs       []string // the directories of servers that save elsewhere, each with its server
	// token is set only in a full sheet.
	token string
}

// Sheet returns the recovery sheet for the settings in effect. It has no secrets, because output ends up in logs.
func (c *Cluster) Sheet(ctx context.Context) (Sheet, error) {
	cfg, ca := c.Current(ctx)
	if cfg.S3.Enabled() && cfg.S3.CAFile != "" {
		var err error
		ca, err = os.ReadFile(cfg.S3.CAFile)
		if err != nil {
			return Sheet{}, fmt.Errorf("s3.caFile: %w", err)
		}
	}
	servers := c.servers()
	s := Sheet{config: cfg, ca: certificatesIn(ca), servers: len(servers), agents: len(c.machines) - len(servers), onDataDisk: c.onDataDisk}
	for _, server := range servers {
		if dir := cmp.Or(c.ownDirs[server.Name], cfg.Snapshots.SharedDir); overrides(dir, Place(cfg)) {
			s.otherDirs = append(s.otherDirs, dir+" on "+server.Name)
		}
	}
	return s, nil
}

// certificatesIn returns the certificates of a PEM file, which can also contain a private key.
func certificatesIn(text []byte) string {
	var found []byte
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "CERTIFICATE" {
			found = append(found, pem.EncodeToMemory(block)...)
		}
	}
	return strings.TrimSpace(string(found))
}

// String returns the text. Only its commands are indented by four spaces.
func (s Sheet) String() string {
	lines := slices.Concat(
		[]string{sheetTitle + Place(s.config), ""},
		s.warnings(),
		[]string{"A recovery needs:"},
		s.needs(),
		[]string{
			"",
			"On a new machine, install kelp without starting it (INSTALL_KELP_SKIP_START=true).",
			"Put the files in place, make sure that the old servers are off, and run as root:",
			"",
			"    " + s.restoreCommand(),
			"    systemctl start kelp",
			"    kelp volume list",
			"",
		},
		s.notes())
	return strings.Join(lines, "\n") + "\n"
}

func (s Sheet) warnings() []string {
	if len(s.onDataDisk) == 0 {
		return nil
	}
	return []string{
		"WARNING: On " + strings.Join(s.onDataDisk, ", ") + ", this directory is " + store.SameDisk.Describe() + ".",
		"Copy it elsewhere after each backup, or set up another disk or a bucket.",
		"",
	}
}

func (s Sheet) usesRole() bool {
	s3 := s.config.S3
	return s3.InstanceRole && s3.AuthFrom == "" && s3.CredentialsFile == "" && s3.AccessKey == ""
}

func (s Sheet) tokenLines() []string {
	if s.token == "" {
		return []string{
			"- The server token, for " + tokenFile + ". Without it, no backup can be read. This output can end up",
			"  in logs, so it lacks the token. To get the full sheet, run: kelp snapshot setup --sheet=FILE",
		}
	}
	return []string{
		"- The server token, for " + tokenFile + " with mode 0600. It opens all backups, and gives full access to",
		"  the cluster. Keep this sheet secret and outside the cluster, and make a new one after each rotation.",
		"",
		s.token,
		"",
	}
}

func (s Sheet) needs() []string {
	lines := s.tokenLines()
	switch {
	case !s.config.S3.Enabled():
		lines = append(lines, "- The whole directory "+Place(s.config)+", mounted at the same path.")
	case s.usesRole():
		lines = append(lines, "- The name of the instance role, which the new machine needs, too.")
	default:
		lines = append(lines, "- The keys of the bucket, for "+keysFile+" with mode 0600, as the two lines",
			"  aws_access_key_id = KEY and aws_secret_access_key = SECRET.")
	}
	if s.ca != "" {
		lines = append(lines, "- The CA certificate of the store, for "+caFile+":", "", s.ca, "")
	}
	return append(lines, "- install.sh and the binary or release files of kelp "+version.Version+", or of the version that you upgrade to.")
}

func (s Sheet) restoreCommand() string {
	words := []string{"kelp", "snapshot", "restore", "--token-file=" + tokenFile}
	if s3 := s.config.S3; s3.Enabled() {
		access := "--s3-credentials-file=" + keysFile
		if s.usesRole() {
			access = "--s3-instance-role"
		}
		words = append(words, access, "--s3-endpoint="+s3.Endpoint, "--s3-region="+s3.Region)
		if s3.BucketLookup != config.LookupAuto {
			words = append(words, "--s3-bucket-lookup="+string(s3.BucketLookup))
		}
		if s.ca != "" {
			words = append(words, "--s3-ca-file="+caFile)
		}
		if s3.SkipTLSVerify {
			words = append(words, "--s3-skip-tls-verify")
		}
	}
	words = append(words, Place(s.config))
	for i, word := range words {
		words[i] = printable.ShellWord(word)
	}
	return strings.Join(words, " ")
}

func (s Sheet) notes() []string {
	lines := []string{"This restores the newest backup. To try it on a spare machine while the cluster runs, add --drill."}
	if s.agents > 0 {
		lines = append(lines, "If the agents are lost, too, add --remove-agents.")
	}
	if s.config.S3.Proxy != "" {
		lines = append(lines, "If the new machine needs the proxy, too, set s3.proxy in "+config.DefaultFile+" first.")
	}
	if s.config.S3.Proxy != "" && s.token != "" { // its URL can contain a password
		lines = append(lines, "The proxy is "+s.config.S3.Proxy)
	}
	if !s.config.Snapshots.Volumes {
		lines = append(lines, "The backups do not contain the data of volumes.")
	}
	if s.config.S3.Enabled() {
		return lines
	}
	if len(s.otherDirs) > 0 {
		lines = append(lines, "Newer backups can be in "+strings.Join(s.otherDirs, ", ")+".")
	}
	if s.config.Snapshots.Shared(s.config.S3) == "" {
		return append(lines, "This directory has only the names of imported images, so keep their archives for kelp image import.")
	}
	if s.servers > 1 {
		lines = append(lines, "Each server saves backups while it is the leader. Unless they share the directory, keep that of each.")
	}
	return lines
}
