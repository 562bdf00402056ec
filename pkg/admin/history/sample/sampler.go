package sample

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/history/record"
	"github.com/kelp-project/kelp/pkg/admin/history/timeline"
	"github.com/kelp-project/kelp/pkg/admin/issue"
)

// Sampler remembers the counters of the previous observation.
type Sampler struct {
	previous time.Time
	backups  *knownBackups     // nil until they could be listed
	cpu      map[string]CPU    // by the UID of a pod or a Node
	restarts map[string]uint64 // by the UID of a pod
	starts   firstStarts
}

// pass is the work on one Input.
type pass struct {
	Input
	Result
	before, after Sampler
	cells         record.Cells
	things        map[record.Key]period.Thing
	// firstStarts has the sites and Services that had never worked when this minute began, with the time of their appearance.
	firstStarts map[record.Key]time.Time
	// firstNewPod has the creation of the first pod since the previous observation, by the name of its workload.
	firstNewPod map[string]time.Time
	// pods has each pod by its UID and by the IDs of its containers, which count only on its own node.
	pods map[onNode]pod
}

type onNode struct{ node, id string }

type pod struct {
	*corev1.Pod
	workload record.Key
}

// Take returns the meaning of an observation. Without the API, it has no samples: that time is a gap.
func (s *Sampler) Take(in Input) Result {
	p := &pass{Input: in, before: *s, cells: record.Cells{}, things: map[record.Key]period.Thing{}, pods: map[onNode]pod{}}
	p.after = Sampler{previous: in.Now, cpu: map[string]CPU{}, restarts: map[string]uint64{}}
	p.States = map[record.Key]period.State{}
	p.Claims = map[string]string{}
	p.firstNewPod = map[string]time.Time{}
	p.firstStarts = map[record.Key]time.Time{}
	list := in.Verdicts
	p.Present.Now = &period.Now{Time: in.Now.UTC(), Conclusion: list.Conclusion(), Well: list.Concerns() == ""}
	if in.API.Fault() != "" { // a server that is cut off knows nothing about the others
		p.addVerdicts(list.Of(issue.Cluster))
		p.showBackups(s.backups)
		return p.Result
	}
	p.Complete = len(in.Cluster.Errs) == 0 && !in.Lacks("volumes", "machines")
	p.findFirstStarts(list)
	p.addVerdicts(list)
	p.addSites()
	p.addServices(list)
	p.addOutagesOfGate()
	p.addWorkloads(list)
	p.addNodes(list)
	p.addClaims()
	p.addExistingClaims()
	p.addDataChanges()
	p.addRollouts()
	p.addSnapshots()
	p.after.backups = p.listedBackups()
	p.showBackups(p.after.backups)
	p.addUpgrades()
	p.Samples = append(p.Samples, record.Sample{Minute: in.Minute, Cells: p.cells})
	for _, sample := range p.Samples {
		p.omitFirstStarts(sample.Cells)
	}
	*s = p.after
	return p.Result
}

// isNew reports whether an object was created since the previous observation.
func (p *pass) isNew(o metav1.Object) bool {
	return !p.before.previous.IsZero() && !o.GetCreationTimestamp().Time.Before(p.before.previous.Truncate(time.Second))
}

func keyOf(kind period.Kind, name string) record.Key {
	return record.Key{Kind: kind, Name: timeline.Name(name)}
}

// kibibytes returns a size for a cell, in which 0 is unknown.
func kibibytes(size int64) uint64 { return uint64(min(max(size/record.KiB, 1), 1<<42)) }
