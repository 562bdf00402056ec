package check

import (
	"cmp"
	"io"
	"regexp"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/gateway/check/gitops"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// Result is the result for all files.
type Result struct {
	Items      []Item       `json:"items"`
	NotChecked []gitops.Gap `json:"notChecked"`
	Totals     Totals       `json:"totals"`
}

// Item is the result for an object, or for a file with values.
type Item struct {
	routing.Report
	File string `json:"file"`
}

// Totals counts the items by their verdict, and the gaps.
type Totals struct {
	Works      int `json:"works"`
	Differs    int `json:"differs"`
	Fails      int `json:"fails"`
	NotChecked int `json:"notChecked"`
}

// Verdict returns works, differs or fails.
func (i Item) Verdict() string {
	switch {
	case i.Failing:
		return "fails"
	case len(i.Problems) > 0:
		return "differs"
	}
	return "works"
}

func (i *Item) add(failing bool, problem string) {
	i.Failing = i.Failing || failing
	if !slices.Contains(i.Problems, problem) {
		i.Problems = append(i.Problems, problem)
	}
}

// relevant matches a text with objects that can change the result.
var relevant = regexp.MustCompile(`(?i:\bkind)["'”]?\s*[:=][\s\pZ]*["'“]?(Ingress\w*|Middleware\w*|TLS(Store|Option)|NetworkPolicy|HelmChartConfig|HTTPRoute)\b|"kubernetes_ingress|\b(chart|chart_ref)\s*[:=]\s*"?\S*traefik\b`)

// Files checks files and directories. The name - is stdin.
func Files(names []string, stdin io.Reader, now time.Time) (Result, error) {
	content, err := gitops.Read(names, stdin, relevant)
	if err != nil {
		return Result{}, err
	}
	c := newCluster(content)
	certificates := c.certificates(now)
	for _, checked := range c.files.Check() {
		o := c.origin(checked)
		item := Item{checked.Report, o.File}
		c.checkBackends(&item, checked.Route)
		certificates.check(&item, checked, o)
		c.items = append(c.items, item)
	}
	c.checkPolicies()
	c.checkValuesFiles(content.Others)
	for _, o := range c.objects {
		c.checkRelease(o)
		c.checkOther(o)
	}
	return c.result(), nil
}

func (c *cluster) result() Result {
	slices.SortStableFunc(c.items, func(a, b Item) int { return cmp.Compare(a.File, b.File) })
	slices.SortFunc(c.gaps, func(a, b gitops.Gap) int {
		return cmp.Or(cmp.Compare(a.File, b.File), cmp.Compare(a.Reason, b.Reason))
	})
	r, count := Result{Items: c.items, NotChecked: slices.Compact(c.gaps)}, map[string]int{}
	for _, i := range r.Items {
		count[i.Verdict()]++
	}
	r.Totals = Totals{count["works"], count["differs"], count["fails"], len(r.NotChecked)}
	return r
}
