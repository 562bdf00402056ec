package backups

import (
	"fmt"
	"strings"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/volumelist"
)

// CheckVolumeBackups reports volumes that are lost, have no recent backup, or have outgrown their claim.
func CheckVolumeBackups(e observe.Evidence) (list []issue.Issue) {
	for _, s := range e.Volumes.List {
		list = append(list, checkOmitted(e, s)...)
		list = append(list, checkVolume(s)...)
		list = append(list, judgeClaim(e, s)...)
	}
	for _, c := range e.Volumes.Unused {
		if c.Kind == copies.Trash { // Check reports directories
			list = append(list, unusedEntry(c))
		}
	}
	return list
}

func checkVolume(s volumelist.Status) (list []issue.Issue) {
	name := "the volume of PersistentVolumeClaim " + s.Claim
	_, static := s.Static() // Check reports the others if they are missing
	switch {
	case s.Operation != "":
		list = append(list, issue.NewWarning(issue.SubjectVolumes, name+" is being restored or moved", s.Operation, "to cancel that: "+suggest.Command("kelp", "volume", "cancel", s.Claim)))
	case s.Lost:
		list = append(list, ofClaim(checkLostVolume(name, s), s.Claim))
	case static && s.Missing != "":
		list = append(list, issue.NewWarning(issue.SubjectVolumes, name+" cannot be backed up on node "+s.Node, s.Missing,
			"mount its disk; or, if its data is lost: "+suggest.Command("kelp", "volume", "restore", s.Claim)))
	case s.Unprotected != "":
		list = append(list, issue.NewWarning(issue.SubjectVolumes, name+" has no recent backup", s.Unprotected, "correct the cause, then: "+suggest.Command("kelp", "volume", "backup", s.Claim)))
	case s.NoRoom != "":
		list = append(list, issue.Issue{Level: issue.Note, Subject: issue.SubjectVolumes, Text: name + " does not fit into the backups", Cause: s.NoRoom})
	}
	if h := s.Hidden; h != nil {
		list = append(list, issue.NewProblem(issue.SubjectVolumes, "data of PersistentVolumeClaim "+s.Claim+" does not reach its volume", h.Cause(), h.Remedy()))
		list[len(list)-1].About.Name = s.Node // which reports it
	}
	if s.FreezeFailed() {
		list = append(list, issue.NewWarning(issue.SubjectVolumes, "the last backup of "+name+" is not consistent", s.Last.NotConsistent,
			"correct the cause, then: "+suggest.Command("kelp", "volume", "backup", s.Claim),
			`or accept such backups: give its pods the annotation backup.kelp.io/freeze: "false"`))
	}
	if s.Oversized() {
		list = append(list, issue.NewWarning(issue.SubjectVolumes, name+" is larger than requested",
			fmt.Sprintf("it uses %s on node %s, and the claim requests %s", printable.Quantity(s.Used), s.Node, printable.Quantity(s.Requested)),
			"the size is not enforced: delete data, or check that the node's disk has room and raise the request"))
	}
	return list
}

// checkLostVolume reports a volume whose node has left the cluster. It offers to delete the claim only if
// a search has found no copy.
func checkLostVolume(name string, s volumelist.Status) issue.Issue {
	text := name + " is on node " + s.Node + ", which has left the cluster"
	switch {
	case s.Newest != nil:
		return issue.NewProblem(issue.SubjectVolumes, text, s.Failed, "restore it on another node from "+s.Newest.String()+": kelp volume restore --lost")
	case s.Last != nil:
		return issue.NewProblem(issue.SubjectVolumes, text, s.Failed, "restore it on another node: kelp volume restore --lost")
	}
	f := issue.NewWarning(issue.SubjectVolumes, text, "it has no backup", "to get the data back, join a machine with that node name and the volume's directory")
	if s.Searched {
		namespace, claim, _ := strings.Cut(s.Claim, "/")
		f.Next = append(f.Next, suggest.Deleting("or delete the claim, and continue without its data", suggest.Command("kelp", "kubectl", "-n", namespace, "delete", "pvc", claim)))
	}
	return f
}

// unusedEntry reports data in the trash that a recovery has passed over, or that a lost node has kept.
func unusedEntry(c copies.Copy) issue.Issue {
	return issue.NewWarning(issue.SubjectVolumes, "PersistentVolumeClaim "+c.Claim+" may lack writes that are in the trash", c.String(),
		"to get them in a new claim, which you can compare and delete: "+suggest.Command("kelp", "volume", "undelete", c.Claim, "--id", c.Entry.ID, "--to", "recovered-"+c.Entry.ID))
}
