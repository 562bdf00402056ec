package rules

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// workflow has the keys of a workflow of GitHub that these rules are about.
type workflow struct {
	On          map[string]yaml.Node
	Concurrency concurrency
	Jobs        map[string]workflowJob
}

type concurrency struct{ Group, Queue string }

type workflowJob struct {
	Concurrency concurrency
	Steps       []workflowStep
}

type workflowStep struct {
	Name, Run string
	Env       map[string]string
}

// workflows returns all workflows by the names of their files.
func workflows(t *testing.T) map[string]workflow {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(root, ".github/workflows/*.yaml"))
	if err != nil || len(files) == 0 {
		t.Fatalf("found no workflows: %v", err)
	}
	all := map[string]workflow{}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		var w workflow
		if err := yaml.Unmarshal(text, &w); err != nil {
			t.Errorf("%s: %v", file, err)
		}
		all[filepath.Base(file)] = w
	}
	return all
}

// stepWith returns the first step whose command starts with a text.
func (j workflowJob) stepWith(command string) (workflowStep, bool) {
	for _, step := range j.Steps {
		if strings.HasPrefix(step.Run, command) {
			return step, true
		}
	}
	return workflowStep{}, false
}

func TestWithdrawalWaitsForNoBuildAndIsNotDropped(t *testing.T) {
	t.Parallel()
	queue := concurrency{Group: "list-of-releases", Queue: "max"}
	for file, w := range workflows(t) {
		if w.Concurrency.Group == queue.Group {
			t.Errorf("%s: only the job that signs the list may be in the group %s", file, queue.Group)
		}
		_, isScheduled := w.On["schedule"]
		for name, job := range w.Jobs {
			_, signs := job.stepWith("make sign-list")
			publish, builds := job.stepWith("make publish")
			switch {
			case signs && job.Concurrency != queue:
				t.Errorf("%s: job %s needs the concurrency %+v, or a new run cancels a pending withdrawal", file, name, queue)
			case signs && isScheduled:
				t.Errorf("%s has a schedule, so GitHub can disable it and refuse a withdrawal", file)
			case !signs && job.Concurrency.Group == queue.Group:
				t.Errorf("%s: a withdrawal would wait for job %s", file, name)
			case builds && publish.Env["DRAFT_ONLY"] == "":
				t.Errorf("%s: job %s changes the list outside of its group: set DRAFT_ONLY", file, name)
			}
		}
	}
}

func TestJobsFreeDiskSpaceBeforeTheyBuild(t *testing.T) {
	t.Parallel()
	for file, w := range workflows(t) {
		for name, job := range w.Jobs {
			_, makes := job.stepWith("make ")
			_, onlySigns := job.stepWith("make sign-list")
			if makes && !onlySigns && job.Steps[0].Name != "free disk space" {
				t.Errorf("%s: job %s must first free disk space, as in make.yaml", file, name)
			}
		}
	}
}
