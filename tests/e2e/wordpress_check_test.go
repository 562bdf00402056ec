//go:build e2e

package e2e

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// stateOutsideCheck prints what examples/wordpress-check.sh must leave as it was.
const stateOutsideCheck = `
kelp kubectl get namespaces,persistentvolumes,persistentvolumeclaims,services,ingresses,secrets,configmaps,storageclasses -A \
	-o 'custom-columns=KIND:.kind,NAMESPACE:.metadata.namespace,NAME:.metadata.name,UID:.metadata.uid'
kelp kubectl -n wordpress get persistentvolumeclaims,configmaps -o yaml
kelp volume list --deleted -o name
kelp volume list wordpress/files -o name
kelp snapshot list -o name
kelp config show
cat /var/lib/kelp/storage/*_wordpress_files/mine
ls /var/lib/kelp/storage /var/lib/kelp/server/snapshots/volumes
find /tmp -maxdepth 1 -name 'tmp.*'`

// ownersData creates a namespace with the name and the claim of the example. That claim gets data in
// its volume, in a backup and in the trash.
const ownersData = `
kelp kubectl create namespace wordpress
kelp kubectl -n wordpress create -f - <<'END'
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: files}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
END
mkdir /root/mine
echo mine >/root/mine/mine
kelp volume import wordpress/files /root/mine
kelp volume backup wordpress/files
kelp volume restore wordpress/files`

// kelpThatLosesFiles records its arguments, and reports a restore of the claim "files" without doing it.
const kelpThatLosesFiles = `#!/bin/sh
echo "$*" >>/root/arguments
case $* in "volume restore "*/files) exit 0 ;; esac
exec /usr/local/bin/kelp "$@"
`

// The script for real machines passes only if the backup comes back, and changes nothing outside its namespace.
func TestWordPressCheck(t *testing.T) {
	scenario.NeedHosts(t, 2) // MariaDB and PHP need as much CPU time as another server
	s := scenario.OwnServer(t, scenario.SpecNamed("blog-check"), "snapshots: {disable: true}\n")
	for _, name := range []string{"wordpress-check.sh", "wordpress.yaml"} {
		text, err := os.ReadFile("../../examples/" + name)
		if err != nil {
			t.Fatal(err)
		}
		s.MustWriteFile(t, "/srv/"+name, string(text))
	}
	s.MustShell(t, "chmod a+r /srv/wordpress*")
	const check = "sh /srv/wordpress-check.sh"
	expectIn(t, runCheck(t, s, check, 2), "NOT RUN: the API server does not respond")
	s.MustStartKelp(t)
	s.ImportStandIns(t, scenario.WordPressImage, scenario.MariaDBImage)
	s.MustShell(t, ownersData)
	before := s.MustShell(t, stateOutsideCheck)

	t.Run("it names what is missing", func(t *testing.T) {
		expectIn(t, runCheck(t, s, "setpriv --reuid=65534 "+check, 2), "NOT RUN: the check needs root")
		expectIn(t, runCheck(t, s, "PATH=/usr/bin "+check, 2), "NOT RUN: kelp is not in PATH")
		s.MustShell(t, "mkdir /root/few; for name in sh id date dirname mktemp rm kelp awk; do ln -s $(command -v $name) /root/few; done")
		expectIn(t, runCheck(t, s, "PATH=/root/few "+check, 2), "NOT RUN: curl is not installed")
	})
	t.Run("it removes no namespace of the owner", func(t *testing.T) {
		expectIn(t, runCheck(t, s, check+" --remove wordpress", 2), "is not the namespace of a check")
		s.MustKubectl(t, "create", "namespace", "wordpress-check-00000000")
		expectIn(t, runCheck(t, s, check+" --remove wordpress-check-00000000", 1), "was not created by this script")
		s.MustKubectl(t, "delete", "namespace", "wordpress-check-00000000")
	})
	t.Run("a correct restore passes", func(t *testing.T) {
		out := s.RunBlock(t, "wordpress.md", "real-machine", scenario.Placeholders{"examples/", "/srv/"})
		t.Log(out)
		expectIn(t, out, "PASSED", "Debian", "containerd://", scenario.WordPressImage.Name)
		checkNoPassword(t, out)
		s.AwaitOutputWithin(t, scenario.PodUp, stateOutsideCheck, before)
	})
	t.Run("a restore without the files fails", func(t *testing.T) {
		s.MustWriteFile(t, "/root/faulty/kelp", kelpThatLosesFiles)
		out := runCheck(t, s, "chmod +x /root/faulty/kelp; PATH=/root/faulty:$PATH "+check, 1)
		expectIn(t, out, `FAILED in the step "verify": the uploaded file is missing`)
		checkNoPassword(t, out+s.MustShell(t, "cat /root/arguments"))
		newest := keepsBackupOfOwner(t, s, out)
		before = strings.Replace(before, "\nvolumes-", "\n"+newest+"\nvolumes-", 1)
		removeAsPrinted(t, s, out)
		s.AwaitOutputWithin(t, scenario.PodUp, stateOutsideCheck, before)
	})
	t.Run("an image cannot be downloaded", func(t *testing.T) {
		s.MustShell(t, "sed -i 's,image: [^/]*/,image: localhost:9/,' /srv/wordpress.yaml")
		out := runCheck(t, s, check, 1)
		expectIn(t, out, "the node cannot download an image", "localhost:9/library/")
		removeAsPrinted(t, s, out)
		s.AwaitOutputWithin(t, scenario.PodUp, stateOutsideCheck, before)
	})
}

// runCheck runs a command that must end with this exit status, and returns all its output.
func runCheck(t *testing.T, s *scenario.Server, command string, status int) string {
	t.Helper()
	result, err := s.Exec(t.Context(), "", "sh", "-euc", "exec 2>&1; "+command)
	if err != nil || result.Code != status {
		t.Fatalf("%s: exit status %d, want %d: %v\n%s", command, result.Code, status, err, result.Stdout)
	}
	t.Log(result.Stdout)
	return result.Stdout
}

// removeAsPrinted runs the command in the last line of a failed check.
func removeAsPrinted(t *testing.T, s *scenario.Server, out string) {
	t.Helper()
	lines := strings.Split(strings.TrimSpace(out), "\n")
	expectIn(t, runCheck(t, s, lines[len(lines)-1], 0), "Removed the namespace")
}

// keepsBackupOfOwner gives the removal of a failed check a backup that also contains a volume of the owner.
// It returns the name of that backup, which kelp keeps as the newest backup of the owner's claim.
func keepsBackupOfOwner(t *testing.T, s *scenario.Server, out string) string {
	t.Helper()
	removal := regexp.MustCompile(`(sh \S+ --remove \S+) (volumes-\w+)`).FindStringSubmatch(out)
	owners := regexp.MustCompile(`volumes-\w+`).FindString(s.MustShell(t, "kelp volume backup"))
	if removal == nil || owners == "" {
		t.Fatalf("the removal is %q, and the backup of the owner is %q", removal, owners)
	}
	expectIn(t, runCheck(t, s, removal[1]+" "+owners, 1), "was not made by this script", "wordpress/files")
	expectIn(t, runCheck(t, s, removal[1], 0), "kelp volume forget "+removal[2], owners+" stays, because")
	expectIn(t, s.MustShell(t, "kelp volume list wordpress/files -o name"), owners)
	s.MustShell(t, "kelp volume forget "+owners)
	return owners
}

// checkNoPassword fails the test if the text contains a word like the script's passwords, which have 36 hex digits.
func checkNoPassword(t *testing.T, text string) {
	t.Helper()
	if found := regexp.MustCompile(`\b[0-9a-f]{36}\b`).FindString(text); found != "" {
		t.Errorf("the script has revealed the password %s", found)
	}
}
