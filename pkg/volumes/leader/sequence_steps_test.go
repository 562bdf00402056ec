package leader

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/provision"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/retention"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// action is a kind of step.
type action struct {
	forms     []string // a description of each variant
	needs     layout
	isCommand bool // it can be interrupted
	// onlyData is set if it gives the controllers nothing to do.
	onlyData bool
	// protects is set if each claim that asks for auto has it afterwards, unless something is broken.
	protects bool
	run      func(context.Context, *site, step) effect
}

// volumeOf returns the volume of a claim, if it has one.
func (s *site) volumeOf(claim string) (volumes.Volume, bool) {
	all, err := s.Volumes(s.t.Context())
	must(s.t, err)
	i := slices.IndexFunc(all, func(v volumes.Volume) bool { return v.Name() == claim })
	if i < 0 {
		return volumes.Volume{}, false
	}
	return all[i], true
}

// nodeOf returns the machine on which a step has most effect: the last one of its claim, or a random one.
func (s *site) nodeOf(next step) string { return cmp.Or(s.lastNode[next.claim], next.node) }

// createClaim creates a claim and its namespace. It returns nil if the claim exists.
func (s *site) createClaim(name, volume string) *corev1.PersistentVolumeClaim {
	claim := operation.Transfer{Claim: name, Volume: volume, Shape: volumedir.Shape{Class: "local-path", Bytes: 1 << 20}}.NewClaim()
	s.createNamespace(claim.Namespace)
	claim, err := s.api.CoreV1().PersistentVolumeClaims(claim.Namespace).Create(s.t.Context(), claim, metav1.CreateOptions{})
	if err != nil {
		return nil
	}
	return claim
}

func (s *site) createNamespace(name string) {
	_, _ = s.api.CoreV1().Namespaces().Create(s.t.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name}}, metav1.CreateOptions{}) // it may exist
}

var install = action{forms: []string{"install CLAIM on NODE"}, run: func(ctx context.Context, s *site, next step) effect {
	if !s.isUp(next.node) || disk.Check(s.machines[next.node].Paths.LocalStorage, ballastSize) != nil {
		return effect{}
	}
	claim := s.createClaim(next.claim, "")
	if claim == nil {
		return effect{}
	}
	pv := &corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: "pvc-" + string(claim.UID)}}
	pv.Spec.ClaimRef = &corev1.ObjectReference{Namespace: claim.Namespace, Name: claim.Name, UID: claim.UID}
	pv.Spec.Local = &corev1.LocalVolumeSource{}
	pv.Spec.PersistentVolumeReclaimPolicy = corev1.PersistentVolumeReclaimDelete
	dir, err := s.storageOf(next.node).Create(volumedir.Name(pv.Name, claim.Namespace, claim.Name))
	must(s.t, err)
	writeRandom(filepath.Join(dir, ballastPrefix+pv.Name), ballastSize)
	volumedir.Place(pv, next.node, dir)
	_, err = s.api.CoreV1().PersistentVolumes().Create(ctx, pv, metav1.CreateOptions{})
	must(s.t, err)
	return effect{}
}}

var copyClaim = action{forms: []string{"create team/db with the volumeName of CLAIM, and back up"}, run: func(ctx context.Context, s *site, next step) effect {
	if v, found := s.volumeOf(next.claim); found {
		s.createClaim("team/db", v.PV.Name)
	}
	return backUp.run(ctx, s, next)
}}

var write = action{forms: []string{"write to CLAIM"}, onlyData: true, run: func(_ context.Context, s *site, next step) effect {
	if dir, found := s.mounted()[next.claim]; found {
		s.addRecord(next.claim, dir)
	}
	return effect{}
}}

func (s *site) addRecord(claim, dir string) {
	name := fmt.Sprint(recordPrefix, len(s.owners))
	must(s.t, os.WriteFile(filepath.Join(dir, name), nil, 0o644))
	s.owners[name] = claim
}

var backUp = action{forms: []string{"back up"}, isCommand: true, run: func(ctx context.Context, s *site, _ step) effect {
	saved := savedObjects{set: fmt.Sprintf("set-%d-", len(s.snapshots)), at: time.Now(), objects: s.currentObjects(), pairs: s.currentPairs()}
	s.snapshots = append(s.snapshots, saved)
	_, err := s.Backup(ctx, operation.BackupRequest{Name: saved.set, To: s.dir}, nil)
	s.say(err)
	return effect{}
}}

var move = action{forms: []string{"move CLAIM to NODE"}, isCommand: true, run: func(ctx context.Context, s *site, next step) effect {
	s.report(s.Move(ctx, next.claim, next.node, s.show))
	return effect{isCommand: true}
}}

// remove deletes a claim as the API and the provisioner do. It reports false if they would wait for its node.
func (s *site) remove(claim string) bool {
	if v, found := s.volumeOf(claim); found {
		if !s.isUp(v.Node()) && !s.evicted[v.Node()] {
			return false
		}
		if !s.evicted[v.Node()] {
			must(s.t, s.storageOf(v.Node()).Remove(s.t.Context(), v.Directory(), v.Path(), provision.OriginOf(v.PV)))
		}
		must(s.t, s.api.Tracker().Delete(volumeResource, "", v.PV.Name))
	}
	namespace, name, _ := strings.Cut(claim, "/")
	_ = s.api.Tracker().Delete(claimResource, namespace, name) // it may not exist
	return true
}

var deleteClaim = action{forms: []string{"delete CLAIM"}, run: func(_ context.Context, s *site, next step) effect {
	s.remove(next.claim)
	return effect{}
}}

var deleteNamespace = action{forms: []string{"delete namespace NAMESPACE"}, run: func(ctx context.Context, s *site, next step) effect {
	empty := true
	for _, claim := range sequenceClaims {
		if strings.HasPrefix(claim, next.namespace()+"/") && !s.remove(claim) {
			empty = false
		}
	}
	if empty {
		_ = s.api.CoreV1().Namespaces().Delete(ctx, next.namespace(), metav1.DeleteOptions{}) // it may not exist
	}
	return effect{}
}}

var fillDisk = action{
	forms: []string{"leave less than a volume free on the node of CLAIM", "leave less than a volume free on NODE", "fill the reserve on the node of CLAIM"},
	run: func(ctx context.Context, s *site, next step) effect {
		node := s.nodeOf(next)
		if next.variant == 1 {
			node = next.node
		}
		storage := s.machines[node].Paths.LocalStorage
		_ = os.Remove(storage + "/filler") // of an earlier step
		space, err := disk.Measure(storage)
		must(s.t, err)
		if next.variant < 2 {
			writeRandom(storage+"/filler", space.Spare()-ballastSize/2)
			return effect{}
		}
		writeRandom(storage+"/filler", space.Free-space.Reserve()/2)
		must(s.t, s.sweep(ctx, node, time.Hour))
		return effect{}
	},
}

var damageBackup = action{forms: []string{"damage the newest backup of CLAIM"}, run: func(ctx context.Context, s *site, next step) effect {
	all, err := s.Repositories.List(ctx)
	must(s.t, err)
	backups := repository.BackupsOf(all, func(r repository.Record) bool { return r.Claim == next.claim })
	if len(backups) == 0 {
		return effect{}
	}
	r := backups[0].Repository
	packs, err := filepath.Glob(r.Path() + "/data/*/*")
	must(s.t, err)
	for _, pack := range packs {
		content, err := os.ReadFile(pack)
		must(s.t, err)
		if len(content) > ballastSize {
			clear(content[ballastSize/2:][:64])
			must(s.t, os.Remove(pack), os.WriteFile(pack, content, 0o600))
		}
	}
	s.damaged[r.Name] = true
	return effect{mayDelete: func(c foundCopy) bool { return c.repository == r.Name }}
}}

var emptyTrash = action{
	forms: []string{"let the trash of NODE expire", "kelp volume purge", "kelp volume purge CLAIM"},
	run: func(ctx context.Context, s *site, next step) effect {
		if next.variant == 0 {
			return s.expire(ctx, next.node)
		}
		trash, err := retention.For(s.InEpoch(s.epoch)).ListTrash(ctx)
		must(s.t, err)
		if next.variant == 1 {
			isSpared := func(d volumes.Deleted) bool { return !d.Fate.Ends() }
			must(s.t, s.Purge(ctx, slices.DeleteFunc(trash.Entries, isSpared)))
			return effect{mayDelete: foundCopy.isExpendable}
		}
		must(s.t, s.Purge(ctx, trash.Of(next.claim)))
		return effect{mayDelete: func(c foundCopy) bool { return c.reason != "" && c.claim == next.claim }}
	},
}

var expireAll = action{forms: []string{"let the trash of all nodes expire"}, onlyData: true, run: func(ctx context.Context, s *site, _ step) effect {
	return s.expire(ctx, s.nodes...)
}}

func (s *site) expire(ctx context.Context, nodes ...string) effect {
	for _, name := range nodes {
		if s.isUp(name) {
			s.listedFates = append(s.listedFates, s.listFates(ctx, copies.Trash, name)...)
			must(s.t, s.sweep(ctx, name, 0))
		}
	}
	return effect{expires: true, mayDelete: func(c foundCopy) bool { return slices.Contains(nodes, c.node) && c.isExpendable() }}
}

// sweep makes one pass over the trash of a node, which keeps its entries for some time.
func (s *site) sweep(ctx context.Context, name string, keep time.Duration) error {
	sweeper := s.machines[name].Sweeper(keep)
	sweeper.Ask = func(ctx context.Context, q volumedir.Question) (volumedir.Answer, error) {
		return retention.For(s.InEpoch(s.epoch)).AnswerNode(ctx, name, q, 0)
	}
	return sweeper.Sweep(ctx)
}
