//go:build e2e

package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// keysOfConsole is the download of a console, with the keys of the S3 server.
const keysOfConsole = "\ufeffAccess key ID,Secret access key\r\n" + scenario.S3Access + "," + scenario.S3Secret + "\r\n"

// A server gets backups to a directory, and then to a bucket. Each sheet recovers the site on a new machine.
func TestBackupSetup(t *testing.T) {
	scenario.NeedHosts(t, 2) // besides the S3 server, one host runs at a time
	scenario.CheckAdvice(t)
	store := scenario.BootS3Server(t)
	ca := store.MustShell(t, "cat /etc/db/ca.crt")
	old := scenario.OwnServer(t, scenario.SpecNamed("setup-old"), scenario.SiteLabel)
	old.MustWriteFile(t, scenario.ManifestsDir+"/site.yaml", scenario.SiteWithVolume)
	old.MustWriteFile(t, "/root/ca.crt", ca)
	old.MustWriteFile(t, "/root/keys.csv", keysOfConsole)
	old.MustWriteFile(t, "/root/wrong", "accessKey="+scenario.S3Access+"\nsecretKey=wrong\n")
	old.MustStartKelp(t)
	old.WriteSite(t, "directory")
	starts := old.KelpStarts(t)

	endpoint := store.Address + ":7070"
	flags := " --s3-endpoint=" + endpoint + " --s3-credentials-file=keys.csv"
	checkSetupFails(t, old, "s3://backups"+flags, "--s3-ca-file")
	checkSetupFails(t, old, "s3://missing --s3-ca-file=ca.crt"+flags, "create the bucket")
	checkSetupFails(t, old, "s3://backups --s3-region=moon --s3-ca-file=ca.crt"+flags, "--s3-region")
	checkSetupFails(t, old, "/mnt/missing", "mount the disk")

	const image = "example.com/shop:1"
	importImage(t, old, image, "kept")
	old.MustShell(t, "mkdir '/mnt/my backups'")
	old.AwaitDiagnosis(t, scenario.Ready, "note", "unprotected data").Follow(t, "kelp snapshot setup", "setup", "setup '/mnt/my backups' >/root/sheet 2>&1")
	ofDirectory := old.MustShell(t, "cat /root/sheet")
	expectIn(t, ofDirectory, "volumes: 1 (")
	expectIn(t, old.MustShell(t, "kelp kubectl get snapshots -o name"), "/setup-")
	token := old.ServerToken(t)
	old.CheckNoFileContains(t, token, "/root/sheet")
	expectIn(t, old.MustShell(t, "script -qefc 'kelp snapshot setup --yes' /dev/null </dev/null"), token)
	archive := old.MustShell(t, "tar -C /mnt -cz 'my backups' | base64")

	old.WriteSite(t, "bucket")
	command := strings.TrimSpace(scenario.Block(t, "data.md", "setup")) + " --s3-ca-file=ca.crt"
	// The secret key is typed after its question, when the terminal no longer shows input.
	dialog := old.MustShell(t, fmt.Sprintf(`cd /root
{ printf 's3://backups/clusters/one\nhttps://%s/\n\n%s\n'; timeout 120 sh -c 'until grep -qs "Secret key" screen; do sleep 0.2; done'; echo %s; } |
	script -qefc '%s' screen`, endpoint, scenario.S3Access, scenario.S3Secret, command))
	t.Log(dialog)
	expectIn(t, dialog, "Saved and read back", "volumes: 1 (")
	checkSetupFails(t, old, "--s3-credentials-file=wrong", "valid keys")
	old.MustShell(t, "kelp snapshot save --name=later --no-wait; journalctl >/root/journal")
	store.AwaitOutputWithin(t, 2*scenario.Soon, "ls /var/tmp/store/backups/clusters/one | grep -c '^later-.*zst$'", "1")
	old.CheckNoFileContains(t, scenario.S3Secret, "/root/screen", "/root/recovery.txt", "/root/journal", "/etc/kelp")
	if old.KelpStarts(t) != starts {
		t.Error("kelp has restarted")
	}
	ofBucket := old.MustShell(t, "cat /root/recovery.txt")
	old.AwaitNoFinding(t, "note", "unprotected data")
	expectIn(t, ofBucket, token, ca)
	old.CheckNoFileContains(t, token, "/root/screen", "/root/journal")
	old.AwaitOutput(t, "stat -c %a /root/recovery.txt", "600")
	scenario.Destroy(t, old)

	t.Run("the sheet of the bucket", func(t *testing.T) {
		s := scenario.OwnServer(t, scenario.SpecNamed("setup-s3"), "")
		runSheet(t, s, ofBucket, map[string]string{"/root/token": token, "/etc/kelp/s3": keysOfConsole, "/etc/kelp/s3-ca.crt": ca})
		s.AwaitSite(t, "bucket")
		s.MustShell(t, "kelp snapshot setup")
	})
	t.Run("the sheet of the directory", func(t *testing.T) {
		s := scenario.OwnServer(t, scenario.SpecNamed("setup-dir"), "")
		s.MustWriteFile(t, "/root/archive", archive)
		s.MustShell(t, "base64 -d /root/archive | tar -C /mnt -xz")
		runSheet(t, s, ofDirectory, map[string]string{"/root/token": token})
		s.AwaitSite(t, "directory")
		checkVersion(t, s, s, image, "Always", "kept")
		expectIn(t, s.MustShell(t, "kelp snapshot save --name=later"), "/mnt/my backups/later-")
	})
}

// The command reaches all servers from one that joined, and also works without the first one.
func TestBackupSetupOfSeveralServers(t *testing.T) {
	scenario.NeedHosts(t, 2)
	first := scenario.OwnServer(t, scenario.SpecNamed("setup-1"), "")
	first.MustStartKelp(t)
	second := scenario.OwnServer(t, scenario.SpecNamed("setup-2"), scenario.ServerConfig(first, first.ServerToken(t)))
	second.MustStartKelp(t)
	first.MustShell(t, "kelp status --wait")

	second.MustShell(t, "mkdir /mnt/backups")
	checkSetupFails(t, second, "/mnt/backups", "server setup-1: ")
	first.MustShell(t, "mkdir /mnt/backups")
	checkAdoption(t, first, second)
	second.MustShell(t, "kelp snapshot setup /mnt/backups --snapshot-schedule='@every 15s' --snapshot-jitter=1s")
	second.AwaitOutputWithin(t, 2*scenario.Soon, "kelp kubectl get snapshots -o yaml | grep -om1 /mnt/backups/kelp-", "/mnt/backups/kelp-")
	checkMissingMount(t, second)

	second.StartS3(t)
	second.MustWriteFile(t, "/root/keys.csv", keysOfConsole)
	second.MustShell(t, "kelp snapshot setup s3://backups/a --snapshot-schedule=@daily --s3-credentials-file=/root/keys.csv --s3-ca-file=/etc/db/ca.crt --s3-endpoint="+second.Address+":7070")
	first.MustShell(t, "kelp snapshot save --name=later --no-wait")
	second.AwaitOutputWithin(t, 2*scenario.Soon, "ls /var/tmp/store/backups/a | grep -c '^later-setup-1.*zst$'", "1")

	first.MustShell(t, "kelp server leave")
	second.AwaitOutputWithin(t, 2*scenario.Soon, "kelp kubectl get nodes -o name", "node/setup-2")
	second.MustShell(t, "kelp status --wait; kelp snapshot setup s3://backups/b; ls /var/tmp/store/backups/b/setup-*")
}

// checkAdoption gives the servers the files of a setup of format 7, first with different directories.
func checkAdoption(t *testing.T, first, second *scenario.Server) {
	const dropIn = scenario.ConfigFile + ".d/50-backups.yaml"
	first.MustShell(t, "mkdir /mnt/old")
	second.MustShell(t, "mkdir /mnt/old")
	first.MustWriteFile(t, dropIn, "snapshots: {dir: /mnt/other}")
	second.MustWriteFile(t, dropIn, "snapshots: {dir: /mnt/old}")
	second.MustShell(t, "systemctl restart kelp")
	const difference = "/mnt/other on setup-1, /mnt/old on setup-2"
	second.AwaitOutputWithin(t, scenario.Ready, "kelp status | grep -om1 '"+difference+"'", difference)

	first.MustWriteFile(t, dropIn, "snapshots: {dir: /mnt/old}")
	second.AwaitOutputWithin(t, scenario.Ready, "test -e "+dropIn+" || kelp status | grep -om1 /mnt/old", "/mnt/old")
	expectIn(t, first.MustShell(t, "cat "+dropIn), "sharedDir: /mnt/old")
	expectIn(t, second.MustShell(t, "kelp snapshot save --name=adopted"), "/mnt/old/adopted-")
}

// checkMissingMount leaves the bare mount point of the cluster's directory on a server, and then mounts it again.
func checkMissingMount(t *testing.T, s *scenario.Server) {
	const state = "kelp status | grep -q '/mnt/backups is not mounted' && echo reported || echo none"
	s.MustShell(t, "mv /mnt/backups /mnt/away; mkdir /mnt/backups")
	expectIn(t, s.MustShell(t, "kelp snapshot save --name=away 2>&1 || echo status $?"), scenario.SnapshotsDir+"/away-", "status 1")
	s.AwaitOutputWithin(t, 2*scenario.Soon, state, "reported")
	s.MustShell(t, "rmdir /mnt/backups; mv /mnt/away /mnt/backups")
	s.AwaitOutputWithin(t, 2*scenario.Soon, state, "none")
	expectIn(t, s.MustShell(t, "kelp snapshot save --name=back; kelp snapshot list"), "/mnt/backups/back-", scenario.SnapshotsDir+"/away-")
	s.MustShell(t, "kelp snapshot delete $(basename "+scenario.SnapshotsDir+"/away-*.zst)")
}

// checkSetupFails checks that kelp snapshot setup prints an error, and changes no file and no Secret.
func checkSetupFails(t *testing.T, s *scenario.Server, arguments, want string) {
	t.Helper()
	const state = "find /etc/kelp -type f -exec sha256sum {} +; kelp kubectl -n kube-system get secret kelp-backups --ignore-not-found -o yaml"
	before := s.MustShell(t, state)
	out := s.MustShell(t, "cd /root; kelp snapshot setup "+arguments+" 2>&1 || echo status $?")
	t.Log(out)
	expectIn(t, out, want, "nothing was changed", "status 1")
	if s.MustShell(t, state) != before {
		t.Errorf("kelp snapshot setup %s has changed the settings or the keys", arguments)
	}
}

// runSheet writes the files that a recovery sheet asks for, and runs its commands.
func runSheet(t *testing.T, s *scenario.Server, sheet string, files map[string]string) {
	t.Helper()
	t.Log(sheet)
	for file, content := range files {
		expectIn(t, sheet, ", for "+file)
		s.MustWriteFile(t, file, content)
	}
	for line := range strings.Lines(sheet) {
		if strings.HasPrefix(line, "    ") {
			s.MustShell(t, line)
		}
	}
}
