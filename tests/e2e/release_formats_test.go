//go:build e2e && release

package e2e

import (
	"fmt"
	"testing"

	"github.com/kelp-project/kelp/pkg/upgrade/formats/formatstest"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// fixtureOnHost is where a host has the archive of its fixture.
const fixtureOnHost = "/var/lib/kubelet/fixture.tar.zst"

// extendCAs signs each CA again with its own key, from today. kelp renews all other certificates by itself, so a
// fixture starts in any year. The cluster keeps its identity, which is the hash of the CA before the rotation.
const extendCAs = `cd ` + scenario.TLSDir + `
for key in *-ca.key; do
	cert=${key%.key}.crt
	openssl x509 -in $cert -key $key -days 3650 >extended
	sed '1,/END CERTIFICATE/d' $cert >>extended
	cat extended >$cert
done
rm extended`

// This version starts on the data directory of a server of each earlier format, and reads all that it has.
func TestReleaseOfEachFormatLeavesDataThatStarts(t *testing.T) {
	for _, format := range formatstest.Formats {
		t.Run(fmt.Sprint("format", format), func(t *testing.T) { checkStartOnServer(t, format) })
	}
	for _, format := range formatstest.Since(7) {
		t.Run(fmt.Sprint(formatstest.Troubled, format), func(t *testing.T) { checkStartOnTroubled(t, format) })
	}
}

// checkStartOnServer has a step for each thing that the fixture of a format has.
func checkStartOnServer(t *testing.T, format int) {
	scenario.NeedHosts(t, 1)
	s := scenario.OwnServer(t, scenario.SpecNamed(fmt.Sprint("first", format)), withoutGateway)
	if format >= 5 {
		s.MustMountBtrfs(t)
	}
	data := unpackFixture(t, s, fixtureFile(format, formatstest.Server))
	startOnFixture(t, s, data)
	if format == 1 {
		s.AwaitValue(t, scenario.Soon, "own-gateway", "applied") // a packaged manifest now has the name of its file
		const replaced = "kelp-token-|kelp-node-|kelp-settings|local-path-provisioner|metrics-server"
		s.AwaitOutput(t, `all=$(kelp kubectl -n kube-system get secrets,configmaps,deployments -o name); echo "$all" | sed -En '/`+replaced+`/p'`, "")
	}
	if format <= 2 { // later snapshots have the layout of the last release
		checkSnapshotOfFixture(t, s, data)
	}
	if format >= 3 {
		s.MustShell(t, "kelp volume restore old/disk-"+s.Name+" --to restored")
		checkVolumeFile(t, s, "old/restored", formatstest.BackedUp)
	}
	if format >= 4 {
		s.AwaitOutputWithin(t, 2*scenario.Ready, "kelp kubectl -n old exec user-"+s.Name+" -- cat /data/file", "precious")
		checkOldTrash(t, s, s)
	}
}

func checkStartOnTroubled(t *testing.T, format int) {
	scenario.NeedHosts(t, 1)
	s := scenario.OwnServer(t, scenario.SpecNamed(fmt.Sprint(formatstest.Troubled, format)), "")
	data := unpackFixture(t, s, fixtureFile(format, formatstest.Troubled))
	s.MustShell(t, "tar -xf "+fixtureOnHost+" -C / etc mnt")
	startOnFixture(t, s, data)
	if format >= 8 {
		checkUsersAndDeletedObjects(t, s)
		checkOrphanedClaim(t, s)
	}
	s.AwaitOutputWithin(t, scenario.Ready, "kelp status | grep -o 'kelp volume undelete "+formatstest.RecreatedClaim+"'", "kelp volume undelete "+formatstest.RecreatedClaim)
	id := s.MustShell(t, "kelp volume list --deleted "+formatstest.RecreatedClaim+" -o name")
	s.MustShell(t, "kelp volume undelete "+formatstest.RecreatedClaim+" --id "+id)
	checkVolumeFile(t, s, formatstest.RecreatedClaim, formatstest.BackedUp)

	s.AwaitOutput(t, "kelp volume list "+formatstest.TornClaim+" -o json | grep -c notConsistent", "1")
	s.MustShell(t, "kelp volume restore "+formatstest.TornClaim+" --to restored")
	checkVolumeFile(t, s, "old/restored", formatstest.BackedUp)
}

// unpackFixture gives a host the data directory of a fixture, and returns what to expect of it.
func unpackFixture(t *testing.T, s *scenario.Server, file string) oldData {
	t.Helper()
	if err := s.CopyIn(t.Context(), file, fixtureOnHost); err != nil {
		t.Fatal(err)
	}
	s.MustShell(t, "tar -xf "+fixtureOnHost+" --numeric-owner --anchored --exclude=etc --exclude=mnt --exclude=var -C "+scenario.DataDir)
	s.MustShell(t, extendCAs)
	return oldData{ca: serverCAOf(t, s), snapshot: scenario.DataDir + "/" + formatstest.Snapshot}
}

func startOnFixture(t *testing.T, s *scenario.Server, data oldData) {
	t.Helper()
	s.MustStartKelp(t)
	data.checkObjects(t, s)
	awaitManifestsApplied(t, s)
	awaitMigrated(t, s)
}

// checkSnapshotOfFixture restores the snapshot on its server. Format 1 needs the token for that.
func checkSnapshotOfFixture(t *testing.T, s *scenario.Server, data oldData) {
	t.Helper()
	s.MustKubectl(t, "delete", "secret", "precious")
	s.MustStopKelp(t)
	s.MustShell(t, "kelp snapshot restore --token-file="+scenario.DataDir+"/server/token "+data.snapshot)
	startOnFixture(t, s, data)
}

// checkVolumeFile checks the content of the file in the volume of a claim on a node.
func checkVolumeFile(t *testing.T, node *scenario.Server, claim, want string) {
	t.Helper()
	got, err := node.Shell(t.Context(), "cat "+volumePattern(claim)+"/"+formatstest.BackedUpFile)
	if err != nil || got != want {
		t.Errorf("the file in %s contains %q, want %q: %v", claim, got, want, err)
	}
}
