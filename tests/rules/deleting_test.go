package rules

import (
	"go/ast"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/advice"
)

// deletes matches the kinds of commands that delete something.
var deletes = regexp.MustCompile(`\b(rm|rmi|delete|purge|forget|prune)\b`)

// Users paste what the doctor prints.
func TestAdviceSaysWhatItDeletes(t *testing.T) {
	t.Parallel()
	explained := 0
	for _, s := range sources(t) {
		if !givesAdvice(s) {
			continue
		}
		ast.Inspect(s.ast, func(n ast.Node) bool {
			if calledName(n) == "Deleting" {
				explained++
				return false
			}
			_, isText := n.(*ast.BasicLit)
			isCommand := isText || calledName(n) == "Command" || calledName(n) == "Kubectl"
			if isCommand && slices.ContainsFunc(advice.Kinds(adviceText(n)), deletes.MatchString) {
				t.Errorf("%s suggests %q: check the evidence for it, and say with deleting what it deletes", s.at(n.Pos()), adviceText(n))
			}
			return true
		})
	}
	if explained == 0 {
		t.Error("the doctor no longer calls deleting: adapt this rule")
	}
}

// The uninstallers of other distributions delete their volumes without a question.
func TestNoMessageAdvisesUninstallerOfOtherDistribution(t *testing.T) {
	t.Parallel()
	uninstaller := regexp.MustCompile(`(k3s|rke2)(-agent)?-uninstall|k0s reset|kubeadm reset|microk8s reset`)
	for _, s := range sources(t) {
		if s.test() || !strings.HasPrefix(s.path, "pkg/") {
			continue
		}
		for n := range ast.Preorder(s.ast) {
			if text, isText := n.(*ast.BasicLit); isText && uninstaller.MatchString(text.Value) {
				t.Errorf("%s names %s: advise only stopping it", s.at(n.Pos()), uninstaller.FindString(text.Value))
			}
		}
	}
}
