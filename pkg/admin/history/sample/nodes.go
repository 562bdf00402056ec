package sample

import (
	"cmp"
	"path/filepath"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/history/record"
	"github.com/kelp-project/kelp/pkg/admin/history/timeline"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/host/disks"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// These limit what a machine can add to the history.
const (
	maxDisks   = 12
	maxShares  = 16
	maxLargest = 5
)

func (p *pass) addNodes(list issue.Verdicts) {
	nodes := map[string]*corev1.Node{}
	for i := range p.Cluster.Nodes {
		nodes[p.Cluster.Nodes[i].Name] = &p.Cluster.Nodes[i]
	}
	claims := p.claimsByDirectory()
	for _, v := range list.Of(issue.Machine) {
		n := period.Node{Thing: p.things[thingOf(v)]}
		if o := nodes[v.Name]; o != nil {
			n.Version = timeline.Name(o.Status.NodeInfo.KubeletVersion)
			n.Cores = float64(o.Status.Capacity.Cpu().MilliValue()) / 1000
			n.MemoryBytes = o.Status.Capacity.Memory().Value()
			p.addUsage(thingOf(v), string(o.UID), p.Usage[v.Name].Node)
			p.addNodeFact(period.EventReboot, v.Name, o.Status.NodeInfo.BootID, "has rebooted")
			p.addNodeFact(period.EventUpgrade, v.Name, n.Version, "now runs "+n.Version)
		}
		readings := p.Meters[v.Name]
		for _, r := range readings[:min(len(readings), maxDisks)] {
			n.Disks = append(n.Disks, p.addDisk(v.Name, r, claims))
		}
		p.Present.Nodes = append(p.Present.Nodes, n)
	}
}

// addNodeFact adds something that changes with a start of kelp. It has the time of that start if the machine reports it.
func (p *pass) addNodeFact(what period.EventType, node, value, text string) {
	e := period.Event{Type: what, Kind: period.KindNode, Name: node, Text: text}
	if m, _ := p.Machines.Named(node); m.Report.Uptime > 0 && m.Report.Uptime < time.Hour {
		e.Time = p.Now.Add(-m.Report.Uptime)
	}
	p.Facts = append(p.Facts, timeline.Fact{Event: e, Value: value})
}

// claimsByDirectory returns the claims of local volumes. A former copy on another node is not among them.
func (p *pass) claimsByDirectory() map[onNode]string {
	claims := map[onNode]string{}
	for i := range p.Cluster.Volumes {
		pv := &p.Cluster.Volumes[i]
		if claim := pv.Spec.ClaimRef; claim != nil && pv.Status.Phase == corev1.VolumeBound {
			claims[onNode{volumedir.NodeOf(pv), filepath.Base(volumedir.PathOf(pv))}] = claim.Namespace + "/" + claim.Name
		}
	}
	return claims
}

// addDisk adds the figures of a disk and of its volumes, and returns what fills it.
func (p *pass) addDisk(node string, r disks.Reading, claims map[onNode]string) period.Disk {
	d := period.Disk{Dir: printable.Shorten(printable.Line(r.Dir), 100), Counted: r.Counted.UTC()}
	name := node + ":" + d.Dir
	p.cells[record.Key{Kind: record.KindDisk, Name: name}] = &record.Cell{Size: kibibytes(r.Used), Capacity: kibibytes(r.Used + r.Free)}
	ofParts := map[disks.Kind]int64{}
	for _, part := range r.Parts {
		ofParts[part.Kind] += part.Bytes
		if claim := claims[onNode{node, part.Name}]; claim != "" && part.Kind == disks.Volumes {
			p.cells.Of(keyOf(period.KindClaim, claim)).Size = kibibytes(part.Bytes)
			p.Claims[claim] = name
		}
	}
	ownerOf := func(part disks.Part) string {
		return cmp.Or(claims[onNode{node, part.Name}], p.pods[onNode{node, part.Name}].workload.Name)
	}
	for _, s := range r.Shares[:min(len(r.Shares), maxShares)] {
		s.Bytes = max(s.Bytes, ofParts[s.Kind]) // volumes are counted more often
		share := period.Share{Name: printable.Shorten(printable.Line(string(s.Kind)), 50), Bytes: s.Bytes, Largest: largest(r.Parts, s.Kind, ownerOf)}
		if s.Bytes > 0 {
			p.cells.Of(record.Key{Kind: record.KindShare, Name: name + ":" + share.Name}).Size = kibibytes(s.Bytes)
			d.Contents = append(d.Contents, share)
		}
	}
	slices.SortStableFunc(d.Contents, func(a, b period.Share) int { return cmp.Compare(b.Bytes, a.Bytes) })
	return d
}

// largest returns the claims or workloads that have most of a kind of files.
func largest(parts []disks.Part, kind disks.Kind, ownerOf func(disks.Part) string) (list []period.Share) {
	sizes := map[string]int64{}
	for _, part := range parts {
		if owner := ownerOf(part); part.Kind == kind && owner != "" {
			sizes[owner] += part.Bytes
		}
	}
	for owner, size := range sizes {
		list = append(list, period.Share{Name: owner, Bytes: size})
	}
	slices.SortFunc(list, func(a, b period.Share) int { return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.Name, b.Name)) })
	return list[:min(len(list), maxLargest)]
}

func (p *pass) addUpgrades() {
	for _, u := range p.Cluster.Upgrades {
		e := period.Event{Type: period.EventUpgrade, Name: u.Name, Text: strings.TrimSuffix("upgrade to "+u.Spec.Version, " to ")}
		if u.Spec.Action != "" {
			e.Type = period.EventReboot
			e.Text = strings.ToLower(string(u.Spec.Action)) + " of nodes"
		}
		if u.Spec.Action == apis.Restart {
			e.Type = period.EventStart
		}
		e.Text += ": " + strings.ToLower(u.Status.Phase)
		if u.Status.Phase == apis.Failed {
			e.Severity = period.Error
			e.Text += ": " + u.Status.Message
		}
		p.Facts = append(p.Facts, timeline.Fact{Event: e, Value: u.Status.Phase, Notable: !u.Finished() || p.isNew(&u)})
	}
}
