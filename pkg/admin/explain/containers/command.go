package containers

import (
	"fmt"
	"strings"

	"github.com/kelp-project/kelp/pkg/admin/checks/workloads"
)

const ownItems = "give each argument an item of its own in the list"

// compareCommand explains a container whose program or script is not where its command says.
func (c container) compareCommand() []difference {
	end := c.lastEnd()
	execFault := workloads.ExecFault(c.startError())
	for _, m := range c.spec.VolumeMounts {
		file := c.files.Mounts[m.MountPath].HiddenCommand
		if file == "" || c.status.Ready {
			continue
		}
		endedItself := end != nil && end.Reason == "Error" && end.ExitCode < 128
		hasFailed := execFault != "" || endedItself && c.status.State.Running == nil
		fault := fmt.Sprintf("%s hides the image's file %s, which is in the command of container %s", c.describeMount(m), file, c.spec.Name)
		return []difference{{topic: "command", fault: fault, relevance: provenIf(hasFailed), advice: []string{mountElsewhere}}}
	}
	if execFault == "" || len(c.spec.Command) == 0 {
		return nil
	}
	fault, advice := describeProgram(c.spec.Command[0], execFault)
	return []difference{{topic: "command", fault: "the command of container " + c.spec.Name + " runs " + fault, relevance: proven, advice: []string{advice}}}
}

// describeProgram says why the first item of a command cannot run. It omits what follows the name of the
// program or of an option, which can be a password.
func describeProgram(item, execFault string) (fault, advice string) {
	program := workloads.ProgramName(item)
	switch {
	case strings.HasPrefix(item, "-"):
		return "an option as its program", "move the options from command to args: command replaces the entrypoint of the image"
	case strings.ContainsAny(item, " \t\r\n"):
		return "a program whose name has spaces (" + program + " …)", ownItems
	case program != item:
		return "a program whose name seems to contain arguments (" + program + " …)", ownItems
	}
	advice = "correct the name of the program, or use an image or a volume that contains it"
	if execFault == workloads.NotExecutable {
		advice = "run the file through its interpreter, or make it executable; for a ConfigMap, set defaultMode: 0755"
	}
	return "the program " + program + ", which " + execFault, advice
}
