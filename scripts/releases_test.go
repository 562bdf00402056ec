package scripts

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/need"
)

// fakeGo stands in for go run ./scripts/mkreleases. Its list has a line for each change, and for each signature.
const fakeGo = `#!/usr/bin/env bash
[[ $1 == run ]] || exec echo v1.37.3
published=()
for word in "${@:3}"; do
	case $word in
	-list=*) list=${word#*=} ;;
	-withdraw=unknown) exit 1 ;;
	-url=?* | -withdraw=?*) change=$word ;;
	/*) published+=("$word") ;;
	esac
done
printf '%s\n' "signed $EPOCHREALTIME" "${change:-}" >>"$list"
sort --unique --output="$list" "$list" "${published[@]}"
`

// faultyGH counts its calls. The calls from FIRST to LAST fail: "before" or "after" their effect, or as a
// "broken" upload. With "rival", another run withdraws a release before the call.
const faultyGH = `#!/usr/bin/env bash
echo "$*" >>calls
mapfile -t calls <calls
if ((${#calls[@]} < ${FIRST:-0} || ${#calls[@]} > ${LAST:-0})); then exec scripts/testdata/gh "$@"; fi
case $FAULT in
after) scripts/testdata/gh "$@" >/dev/null ;;
broken) [[ $2 != upload ]] || touch "$PAGE/updates/${4##*/}" ;;
rival) LAST=0 SIGNING_KEY_PEM=key WITHDRAW=rival scripts/releases >&2 && exec scripts/testdata/gh "$@" ;;
esac
exit 1
`

const (
	onGitHub   = "export PAGE=$PWD/page GH_REPO=owner/kelp GITHUB_SERVER_URL=https://git.example SIGNING_KEY_PEM=key; "
	firstEntry = "-url=https://git.example/owner/kelp/releases/download/v1.37.3%2Bkelp1"
	// callsOfARun is how often a run without faults calls gh.
	callsOfARun = 8
)

// newPublisher returns a checkout with a built release, and a GitHub without releases.
func newPublisher(t *testing.T) sandbox {
	t.Helper()
	s := newSandbox(t, "publish", "releases", "public-keys", "testdata/gh")
	s.write("bin/go", fakeGo)
	s.write("bin/gh", faultyGH)
	s.write("bin/sleep", "#!/bin/sh\n")
	s.write("dist/version", "v1.37.3+kelp1\n")
	s.mustRun("mkdir page")
	return s
}

// withList returns a publisher whose list has a release and a withdrawal. "restart" returns to that state.
func withList(t *testing.T) (s sandbox, restart string) {
	t.Helper()
	s = newPublisher(t)
	s.mustRun(onGitHub + "ADD=dist scripts/releases; WITHDRAW=earlier scripts/releases; cp -r page saved")
	return s, onGitHub + "rm -rf page calls; cp -r saved page; "
}

// wantList checks the file that clusters read.
func (s sandbox) wantList(after string, changes ...string) {
	s.t.Helper()
	list, err := os.ReadFile(filepath.Join(s.dir, "page/updates/releases.json"))
	for _, change := range changes {
		if !strings.Contains(string(list), change+"\n") {
			s.t.Errorf("%s: the list lacks %s: %q, %v", after, change, list, err)
		}
	}
}

func TestWithdrawalSurvivesAFailureOfEachCall(t *testing.T) {
	need.Time(t)
	s, restart := withList(t)
	if got := s.mustRun(restart + "scripts/releases; wc -l <calls"); got != fmt.Sprintln(callsOfARun) {
		t.Errorf("a run makes %s calls: adapt callsOfARun", got)
	}
	for _, fault := range []string{"before", "after", "broken"} {
		for call := 1; call <= callsOfARun; call++ {
			faults := fmt.Sprintf("FAULT=%s FIRST=%d LAST=%d", fault, call, call)
			s.mustRun(restart + faults + " WITHDRAW=bad scripts/releases")
			s.wantList(faults, firstEntry, "earlier", "bad")
		}
	}
}

func TestNextRunRecoversTheListAfterAnOutageAtEachCall(t *testing.T) {
	s, restart := withList(t)
	for _, fault := range []string{"before", "broken"} {
		for call := 1; call <= callsOfARun; call++ {
			faults := fmt.Sprintf("FAULT=%s FIRST=%d LAST=999", fault, call)
			if _, err := s.run(restart + faults + " WITHDRAW=bad scripts/releases"); err == nil {
				t.Errorf("%s: the run reports success", faults)
			}
			s.mustRun(onGitHub + "rm -rf .build; scripts/releases") // on another runner
			s.wantList(faults, firstEntry, "earlier")
		}
	}
}

func TestFailedRequestStartsNoEmptyList(t *testing.T) {
	need.Time(t)
	s, restart := withList(t)
	for call := 1; call <= callsOfARun; call++ {
		faults := fmt.Sprintf("FAULT=before FIRST=%d LAST=%d", call, call)
		s.mustRun(restart + faults + " ADD=dist DIST_URL=second scripts/releases")
		s.wantList(faults, firstEntry, "earlier", "second")
	}
}

func TestFirstReleaseSurvivesAFailureOfEachCall(t *testing.T) {
	need.Time(t)
	s := newPublisher(t)
	for _, fault := range []string{"before", "after", "broken"} {
		for call := 1; call <= callsOfARun; call++ {
			faults := fmt.Sprintf("FAULT=%s FIRST=%d LAST=%d", fault, call, call)
			s.mustRun(onGitHub + "rm -rf page/updates calls; " + faults + " ADD=dist scripts/releases")
			s.wantList(faults, firstEntry)
		}
	}
}

func TestConcurrentRunsKeepBothWithdrawals(t *testing.T) {
	s, restart := withList(t)
	for call := 1; call <= callsOfARun; call++ {
		faults := fmt.Sprintf("FAULT=rival FIRST=%d LAST=%d", call, call)
		s.mustRun(restart + faults + " WITHDRAW=bad scripts/releases")
		s.wantList(faults, firstEntry, "earlier", "bad", "rival")
	}
}

// The copy of the rival is incomplete when the run reads the files, and the rival succeeds before the run
// uploads the next copy.
func TestWithdrawalWithASlowUploadIsKept(t *testing.T) {
	s, restart := withList(t)
	s.write("bin/gh", `#!/usr/bin/env bash
if [[ $2 == upload && ! -e finished ]]; then
	touch finished
	rm page/updates/releases-3.json
	SIGNING_KEY_PEM=key WITHDRAW=rival scripts/releases
fi
exec scripts/testdata/gh "$@"
`)
	s.mustRun(restart + "touch page/updates/releases-3.json; WITHDRAW=bad scripts/releases")
	s.wantList("a slow upload", firstEntry, "earlier", "bad", "rival")
}

func TestListThatTheOwnerHasUploadedIsKept(t *testing.T) {
	s, restart := withList(t)
	for _, copies := range []string{"", "rm page/updates/releases-*; "} {
		s.mustRun(restart + copies + "LIST=page/updates/releases.json WITHDRAW=bad scripts/releases; scripts/releases")
		s.wantList(copies, firstEntry, "earlier", "bad")
	}
}

func TestDeletedListIsRestoredOnlyFromAFile(t *testing.T) {
	s, restart := withList(t)
	s.mustRun("cp .build/releases.json artifact")
	for _, loss := range []string{"rm -r page/updates; ", "rm page/updates/*; "} {
		if out, err := s.run(restart + loss + "scripts/releases"); err == nil || !strings.Contains(out, "set RESTORE") {
			t.Errorf("%s%v, want an error that names RESTORE:\n%s", loss, err, out)
		}
		s.mustRun(onGitHub + "RESTORE=artifact WITHDRAW=bad scripts/releases; RESTORE=artifact scripts/releases")
		s.wantList(loss, firstEntry, "earlier", "bad")
	}
}

func TestRestoreCompletesAListThatHasStartedAgain(t *testing.T) {
	s, restart := withList(t)
	s.mustRun(restart + "cp .build/releases.json artifact; rm -r page/updates; ADD=dist DIST_URL=second scripts/releases")
	s.mustRun(onGitHub + "RESTORE=artifact scripts/releases")
	s.wantList("the restore", firstEntry, "earlier", "second")
}

func TestKeyThatClustersDoNotTrustSignsNoList(t *testing.T) {
	need.Programs(t, "openssl")
	s, restart := withList(t)
	s.mustRun(`for name in trusted other; do openssl ecparam -name prime256v1 -genkey -noout >$name.pem; done
mkdir packaging; openssl pkey -in trusted.pem -pubout | sed 's/$/\r/' >packaging/release-keys.pem`)
	out, err := s.run(restart + "SIGNING_KEY=other.pem WITHDRAW=bad scripts/releases")
	if err == nil || !strings.Contains(out, "lacks the public key") {
		t.Errorf("%v, want an error about the key:\n%s", err, out)
	}
	s.mustRun(onGitHub + "diff -r saved page; SIGNING_KEY=trusted.pem WITHDRAW=bad scripts/releases")
	s.wantList("the trusted key", firstEntry, "earlier", "bad")
}

func TestRefusedChangeUploadsNothing(t *testing.T) {
	s, restart := withList(t)
	if out, err := s.run(restart + "WITHDRAW=unknown scripts/releases"); err == nil || strings.Contains(out, "attempt") {
		t.Errorf("%v, want an error at once:\n%s", err, out)
	}
	s.mustRun("diff -r saved page")
}

func TestDraftCanBeAddedToTheListLater(t *testing.T) {
	for steps, hasList := range map[string]bool{
		"scripts/publish":              true,
		"DRAFT_ONLY=1 scripts/publish": false,
		"DRAFT_ONLY=1 scripts/publish; ADD=dist scripts/releases": true,
	} {
		s := newPublisher(t)
		s.write("bin/git", "#!/bin/sh\necho $TAG\n")
		s.write("scripts/dist", "#!/bin/sh\n")
		s.mustRun(onGitHub + "export TAG=v1.37.3+kelp1; " + steps + "; test -s page/$TAG/version")
		if hasList {
			s.wantList(steps, firstEntry)
		} else {
			s.mustRun("test ! -e page/updates")
		}
	}
}
