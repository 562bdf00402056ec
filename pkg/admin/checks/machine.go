package checks

import (
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/admin/checks/process"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
)

func checkHost(e observe.Evidence) []issue.Issue {
	list := slices.Clone(e.Host)
	if observe.RestartsItself(e) { // the ports are its own
		list = slices.DeleteFunc(list, func(f issue.Issue) bool { return strings.HasPrefix(f.Subject, "port") })
	}
	return list
}

func checkProcess(e observe.Evidence) []issue.Issue {
	if e.IsOfServerProcess() { // its report has the problems of its components
		return nil
	}
	return process.Check(e)
}
