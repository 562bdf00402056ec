package leader

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/upgrade/formats/formatstest"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/catalog"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/retention"
)

// oldLeader has the cluster state and the repositories of a release. Each of its claims has a marked
// backup, and a later one.
type oldLeader struct {
	*controller
	t   *testing.T
	cfg config.Config
}

var markedClaims = []string{formatstest.WipedClaim, formatstest.MovedClaim}

// eachOldLeader runs a subtest for each release that marks backups.
func eachOldLeader(t *testing.T, test func(oldLeader)) {
	t.Parallel()
	for _, format := range formatstest.Since(6) {
		t.Run(fmt.Sprint(format), func(t *testing.T) {
			cfg := formatstest.Unpack(t, format, formatstest.Restored)
			epoch, err := fencing.Current(cfg.Paths())
			must(t, err)
			own, err := volumes.DirectoryOf(cfg)
			must(t, err)
			formatstest.WithDocuments(t, cfg, func(documents *state.Store) {
				cluster := &volumes.Cluster{Client: volumes.NewClient(documents), Kube: fake.NewSimpleClientset()}
				l := oldLeader{newController(cluster, own, epoch), t, cfg}
				l.createClaims()
				l.expectBackups(2)
				test(l)
			})
		})
	}
}

func (l oldLeader) backupsOf(claim string) []repository.Stored {
	all, err := l.Repositories.List(l.t.Context())
	must(l.t, err)
	return repository.BackupsOf(all, func(r repository.Record) bool { return r.Claim == claim })
}

func (l oldLeader) createClaims() {
	for _, claim := range markedClaims {
		namespace, name, _ := strings.Cut(claim, "/")
		object := &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name}}
		object.Spec.VolumeName = l.backupsOf(claim)[0].Repository.Volume
		_, err := l.Kube.CoreV1().PersistentVolumeClaims(namespace).Create(l.t.Context(), object, metav1.CreateOptions{})
		must(l.t, err)
	}
}

// expireSets deletes all sets, and applies the retention to the records. It is not a whole prune, because
// the records name directories of the machine that wrote them.
func (l oldLeader) expireSets() {
	ctx := l.t.Context()
	sets, err := l.Sets(ctx)
	must(l.t, err)
	for _, set := range sets {
		must(l.t, state.Delete(ctx, l.Documents, volumes.SetsDir+"/"+set.Name))
	}
	for _, claim := range markedClaims {
		backups := l.backupsOf(claim)
		var names []string
		for _, b := range backups {
			names = append(names, b.Repository.Name)
		}
		for _, b := range backups {
			_, err := l.expire(ctx, &b.Repository, names)
			must(l.t, err)
		}
	}
}

// expectBackups checks the number of backups of each claim.
func (l oldLeader) expectBackups(want int) {
	l.t.Helper()
	for _, claim := range markedClaims {
		if got := l.backupsOf(claim); len(got) != want {
			l.t.Errorf("claim %s has %d backups, want %d", claim, len(got), want)
		}
	}
}

// expectReasons checks that the earlier backup of each claim is reported for its own reason.
func (l oldLeader) expectReasons() {
	l.t.Helper()
	wiped := l.backupsOf(formatstest.WipedClaim)
	full, found := repository.LastFull(wiped)
	if !found || full.Bytes != int64(len(formatstest.BackedUp)) {
		l.t.Errorf("the last full backup is %+v, among %+v", full.Backup, wiped)
	}
	moved := l.backupsOf(formatstest.MovedClaim)
	diverged := moved[len(moved)-1]
	problems := problemsOf(nil, map[string][]repository.Stored{diverged.Repository.Volume: moved}, l.epoch.ID)
	isReported := slices.ContainsFunc(problems, func(p health.Problem) bool {
		return p.Code == health.StandbyDiverged && p.Object == formatstest.MovedClaim && strings.Contains(p.Remedy, diverged.Set)
	})
	if !isReported {
		l.t.Errorf("the problems are %+v, want one about the diverged backup in %s", problems, diverged.Set)
	}
}

func TestMarkedBackupsOfEveryReleaseAreKept(t *testing.T) {
	eachOldLeader(t, func(l oldLeader) {
		l.expireSets()
		l.expectBackups(2)
		l.expectReasons()
	})
}

func TestMarkedBackupsOfEveryReleaseExpireOnceAccepted(t *testing.T) {
	eachOldLeader(t, func(l oldLeader) {
		for _, claim := range markedClaims {
			must(l.t, retention.For(l.Cluster).AcceptLoss(l.t.Context(), claim))
		}
		l.expireSets()
		l.expectBackups(1)
	})
}

// scan reads the repositories, as the first start after a restore does.
func (l oldLeader) scan() {
	ctx := l.t.Context()
	for _, claim := range markedClaims {
		for _, b := range l.backupsOf(claim) {
			must(l.t, l.Repositories.Change(ctx, b.Repository, func(r *repository.Record) { r.Location.Path = l.own.Path }))
		}
	}
	at := l.backupsOf(markedClaims[0])[0].Repository.Location
	_, err := catalog.New(l.cfg.Paths(), l.Documents, repository.NewStores(nil)).Scan(ctx, l.Cluster, at)
	must(l.t, err)
}

// After the restore of an earlier snapshot, only the files in the repositories say which backups must stay.
func TestMarkFilesOfEveryReleaseKeepBackups(t *testing.T) {
	eachOldLeader(t, func(l oldLeader) {
		ctx := l.t.Context()
		for _, claim := range markedClaims {
			marked := l.backupsOf(claim)[1].Repository
			must(l.t, l.Repositories.Change(ctx, marked, func(r *repository.Record) {
				r.Backups[0].Marks = repository.Marks{}
			}))
		}
		l.scan()
		l.expireSets()
		l.expectBackups(2)
		l.expectReasons()
	})
}
