package rules

import (
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
	"slices"
	"strings"
)

// anyValue stands for a part of a message that is not constant.
const anyValue = "<…>"

var formatVerb = regexp.MustCompile(`%[-+# .\d\[\]]*[a-zA-Z%]`)

// message is the text or the cause of a finding or problem, as the source defines it.
type message struct {
	at       string
	field    string // "text" or "cause"
	template string
	// ofProblem is set if the message has a code, and so belongs to the examples of problems.
	ofProblem bool
}

// constructors has the fields that the first arguments of a function become. Other arguments are "".
var constructors = map[string][]string{
	"NewProblem": {"", "text", "cause"},
	"NewWarning": {"", "text", "cause"},
	"NewUnknown": {"", "text"},
	"newNote":    {"text", "cause"},
	"failure":    {"", "text"},
	"warning":    {"", "text"},
	"Raise":      {"", "", "cause"},
}

func makesFindings(s source) bool {
	dirs := []string{"pkg/admin/doctor/", "pkg/admin/checks/", "pkg/admin/explain/", "pkg/admin/issue/", "pkg/admin/judge/", "pkg/admin/observe/", "pkg/admin/preflight/"}
	return slices.ContainsFunc(dirs, func(dir string) bool { return strings.HasPrefix(s.path, dir) })
}

// messagesOf returns the messages of the findings and problems that a file creates.
func messagesOf(s source) (list []message) {
	if !makesFindings(s) && !slices.Contains(s.imports(), "pkg/health") {
		return nil
	}
	for _, declaration := range s.ast.Decls {
		local := variablesOf(declaration)
		add := func(field string, value ast.Expr, ofProblem bool) {
			isTextOfFinding := field == "text" && makesFindings(s)
			isMessage := field == "cause" || isTextOfFinding
			if value == nil || !isMessage {
				return
			}
			for _, template := range local.variants(value) {
				list = append(list, message{at: s.at(value.Pos()), field: field, template: template, ofProblem: ofProblem})
			}
		}
		for n := range ast.Preorder(declaration) {
			switch n := n.(type) {
			case *ast.CallExpr:
				name := types.ExprString(n.Fun)
				if strings.HasPrefix(name, "health.") && lastName(n.Fun) == "Wrap" {
					add("cause", n.Args[0], true)
				}
				for i, field := range constructors[lastName(n.Fun)] {
					if makesFindings(s) && i < len(n.Args) {
						add(field, n.Args[i], lastName(n.Fun) == "Raise")
					}
				}
			case *ast.CompositeLit:
				fields := fieldsOf(n)
				isProblem := lastName(n.Type) == "Problem"
				isFinding := makesFindings(s) && lastName(fields["Level"]) != "Good"
				if isProblem || isFinding {
					add("text", fields["Text"], false)
					add("cause", fields["Cause"], isProblem)
				}
			case *ast.AssignStmt:
				for i, target := range n.Lhs {
					if _, isField := target.(*ast.SelectorExpr); isField && len(n.Lhs) == len(n.Rhs) {
						add(strings.ToLower(lastName(target)), n.Rhs[i], !makesFindings(s))
					}
				}
			}
		}
	}
	return list
}

func fieldsOf(composite *ast.CompositeLit) map[string]ast.Expr {
	fields := map[string]ast.Expr{}
	for _, element := range composite.Elts {
		if field, hasKey := element.(*ast.KeyValueExpr); hasKey {
			fields[lastName(field.Key)] = field.Value
		}
	}
	return fields
}

// lastName returns b for the expressions b and a.b, and otherwise "".
func lastName(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return e.Sel.Name
	}
	return ""
}

// variables has all values that a function assigns to each name. A value that is unknown is nil.
type variables map[string][]ast.Expr

func variablesOf(declaration ast.Decl) variables {
	local := variables{}
	for n := range ast.Preorder(declaration) {
		switch n := n.(type) {
		case *ast.Field:
			for _, parameter := range n.Names {
				local[parameter.Name] = append(local[parameter.Name], nil)
			}
		case *ast.ValueSpec:
			for i, name := range n.Names {
				local.assign(name, n.Values, i, len(n.Names))
			}
		case *ast.AssignStmt:
			for i, target := range n.Lhs {
				local.assign(target, n.Rhs, i, len(n.Lhs))
			}
		}
	}
	return local
}

func (v variables) assign(target ast.Expr, values []ast.Expr, index, targets int) {
	name, isVariable := target.(*ast.Ident)
	if !isVariable {
		return
	}
	var value ast.Expr
	if len(values) == targets {
		value = values[index]
	}
	v[name.Name] = append(v[name.Name], value)
}

// variants returns a template for each value of a variable, or the template of another expression.
func (v variables) variants(e ast.Expr) (templates []string) {
	name, isVariable := e.(*ast.Ident)
	if !isVariable {
		return []string{v.template(e)}
	}
	for _, value := range v[name.Name] {
		templates = append(templates, v.template(value))
	}
	return templates
}

// template returns the text of an expression, with anyValue for each part that is not constant.
func (v variables) template(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.BasicLit:
		if e.Kind == token.STRING {
			return literal(e)
		}
	case *ast.BinaryExpr:
		return v.template(e.X) + v.template(e.Y)
	case *ast.Ident:
		values := v[e.Name]
		if len(values) == 1 {
			delete(v, e.Name) // its value may refer to an outer variable with the same name
			defer func() { v[e.Name] = values }()
			return v.template(values[0])
		}
	case *ast.CallExpr:
		if slices.Contains([]string{"fmt.Sprintf", "fmt.Errorf", "errors.New"}, types.ExprString(e.Fun)) {
			return formatVerb.ReplaceAllString(v.template(e.Args[0]), anyValue)
		}
	}
	return anyValue
}
