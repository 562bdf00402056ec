package copies

import (
	"fmt"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
)

// Headline says what has happened to the claim, and where its former data is.
func (f Former) Headline() string {
	place := "the trash of node " + f.Node
	switch {
	case f.Kind == Backup:
		place = "the backup " + f.Backup.Set
	case f.isStray(), f.IsLeaving():
		place = "the directory " + job.Reason(f.Path) + " on node " + f.Node
	case f.Kind == Directory:
		place = "the retained directory " + job.Reason(f.Path) + " on node " + f.Node
	}
	if f.Awaited {
		return fmt.Sprintf("PersistentVolumeClaim %s was created again, and waits for its former data, which is in %s", f.Claim, place)
	}
	return fmt.Sprintf("PersistentVolumeClaim %s was created again without its former data, which is in %s", f.Claim, place)
}

// Details says how old the former data is, and what a person must know before taking it.
func (f Former) Details() string {
	parts := []string{"that data is from " + f.end().UTC().Format(time.RFC3339)}
	switch {
	case f.isStray() && f.isRetained:
		parts = []string{"its PersistentVolume " + f.Volume + " names no claim"}
	case f.isStray():
		parts = []string{"that directory has no PersistentVolume, and never expires"}
	case f.Kind == Directory && f.State == Gone:
		parts = append(parts, "node "+f.Node+" has left the cluster")
	case f.IsLeaving():
		parts = append(parts, "kelp is moving that directory to the trash")
	case f.Kind == Directory:
		parts = append(parts, "kelp volume list "+f.Claim+" shows whether that directory still exists")
	}
	if f.State == Unconfirmed || f.State == Damaged || f.State == NotConsistent {
		parts = append(parts, f.Caveat())
	}
	isElsewhere := f.Kind == Backup || f.home() != f.Node
	switch {
	case f.Silent != nil && isElsewhere:
		parts = append(parts, "node "+f.home()+" "+describeSilence(f.Silent)+", and its trash may contain newer data")
	case f.Silent != nil:
		parts = append(parts, "node "+f.home()+" "+describeSilence(f.Silent))
	}
	return strings.Join(parts, "; ")
}

// Advice returns how to get the former data back, and how to do without it.
func (f Former) Advice() []string {
	accept := "to do without it: kelp volume accept " + f.Claim
	if f.Awaited {
		accept = "to start empty: kelp volume accept " + f.Claim
	}
	command := fmt.Sprintf("kelp volume undelete %s --id %s", f.Claim, f.Entry.ID)
	switch {
	case f.IsLeaving():
		return []string{"to get it back once it is in the trash: kelp volume undelete " + f.Claim, accept}
	case f.bindsTo != "":
		return []string{"to get it back: " + f.bindCommand(), accept}
	case f.Kind == Directory && f.Awaited:
		return []string{"to get it back, copy the directory to a server, and run there: kelp volume import " + f.Claim + " DIRECTORY", accept}
	case f.Kind == Directory: // an import does not say where its files come from
		return []string{"to get it back, " + ImportAdvice(f.Claim), "afterwards, or " + accept}
	case f.NeedsOtherClaim:
		return []string{"to get it back in another claim: " + command + " --to recovered-" + f.Entry.ID, accept}
	case f.Kind == Backup:
		command = fmt.Sprintf("kelp volume restore %s --snapshot %s", f.Claim, printable.ShellWord(f.Backup.Set))
	}
	return []string{"to get it back: " + command, accept}
}

// Describe returns the problem of a claim with its former volumes, of which it proposes the first.
func Describe(formers []Former) string {
	text := formers[0].Headline() + "; " + formers[0].Details()
	if len(formers) > 1 {
		text += fmt.Sprintf("; kelp volume list %s shows all %d former volumes", formers[0].Claim, len(formers))
	}
	return text
}
