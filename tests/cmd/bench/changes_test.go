package main

import (
	"regexp"
	"strings"
	"testing"
)

func TestChangesTableHasTheRatio(t *testing.T) {
	t.Parallel()
	table := changesTable([]ChangeFigures{
		{"one more Ingress", ChangeCost{200, 40, -0.2}, ChangeCost{2000, 50, 2}}, {"one changed manifest", ChangeCost{50, 30, 0}, ChangeCost{500, 60, 0}},
	})
	table = regexp.MustCompile(` +`).ReplaceAllString(table, " ")
	want := "| one more Ingress | 200 | 40.0 | 2000 | 50.0 | 1.2 |\n| one more Ingress, in the gateway pod | 200 | -0.2 | 2000 | 2.0 | – |\n" +
		"| one changed manifest | 50 | 30.0 | 500 | 60.0 | 2.0 |\n"
	if !strings.HasSuffix(table, want) {
		t.Errorf("the table\n%s\ndoes not end with\n%s", table, want)
	}
}
