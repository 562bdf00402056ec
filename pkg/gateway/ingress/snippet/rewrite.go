package snippet

import (
	"errors"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// IsURL reports whether nginx redirects to the target of a rewrite.
func IsURL(target string) bool {
	return strings.HasPrefix(target, "http://") || strings.HasPrefix(target, "https://") || strings.HasPrefix(target, "$scheme")
}

func isRedirect(target, flag string) bool {
	return flag == "permanent" || flag == "redirect" || IsURL(target)
}

// conditionOf translates the arguments of if.
func conditionOf(args []string) (*routing.Condition, error) {
	if len(args) == 0 || !strings.HasPrefix(args[0], "(") || !strings.HasSuffix(args[len(args)-1], ")") {
		return nil, errors.New("the condition is not in parentheses")
	}
	args = slices.Clone(args)
	if args[0] = args[0][1:]; args[0] == "" {
		args = args[1:]
	}
	last := len(args) - 1 // the closing parenthesis remains
	if args[last] = strings.TrimSuffix(args[last], ")"); args[last] == "" {
		args = args[:last]
	}
	if len(args) == 1 { // true unless it is empty or 0
		args = append(args, "!~", "^0?$")
	}
	if len(args) != 3 {
		return nil, errUnknown
	}
	c := &routing.Condition{Not: strings.HasPrefix(args[1], "!"), Pattern: args[2]}
	switch operator := strings.TrimPrefix(args[1], "!"); {
	case operator == "=" && !strings.Contains(args[2], "$"):
		c.Pattern = "^" + regexp.QuoteMeta(args[2]) + "$"
	case operator == "~*":
		c.Pattern = "(?i)" + args[2]
	case operator != "~":
		return nil, errUnknown
	}
	var err error
	if c.Subject, err = routing.ParseTemplate(args[0]); err == nil {
		_, err = routing.CompileExpression(c.Pattern, false)
	}
	return c, err
}

// respond translates the arguments of return.
func respond(args []string, into *Scope, when *routing.Condition) error {
	if len(args) == 1 && IsURL(args[0]) {
		args = []string{"302", args[0]}
	}
	if len(args) == 0 || len(args) > 2 {
		return errUnknown
	}
	status, err := strconv.Atoi(args[0])
	if err != nil || status < http.StatusOK || status > 599 {
		return errors.New("the status is invalid")
	}
	text, err := routing.ParseTemplate(strings.Join(args[1:], ""))
	if err != nil {
		return err
	}
	response := &routing.Response{Status: status, Body: text}
	if slices.Contains([]int{301, 302, 303, 307, 308}, status) {
		response = &routing.Response{Status: status, Location: text}
	}
	into.Rewrite = append(into.Rewrite, routing.Step{When: when, Respond: response})
	return nil
}

// rewrite translates the arguments of rewrite.
func (s *Snippet) rewrite(args []string, into *Scope, when *routing.Condition) error {
	if len(args) < 2 || len(args) > 3 {
		return errUnknown
	}
	flag := strings.Join(args[2:], "")
	searchesAgain := (flag == "" || flag == "last") && !IsURL(args[1])
	if searchesAgain && (!s.options.OnePath || strings.Contains(args[1], "$")) {
		return errors.New("the new path could belong to another rule; use the flag break")
	}
	step, err := Rewrite(args[0], args[1], flag)
	if err == nil {
		step.When.And, step.Optional = when, when == nil
		into.Rewrite = append(into.Rewrite, step)
	}
	return err
}

// Rewrite returns the step for the directive rewrite.
func Rewrite(pattern, target, flag string) (routing.Step, error) {
	step := routing.Step{When: &routing.Condition{Subject: "${uri}", Pattern: pattern}}
	template, err := routing.ParseTemplate(target)
	if err == nil {
		_, err = routing.CompileExpression(pattern, false)
	}
	if target == "" {
		err = errors.New("the target is empty")
	}
	if !isRedirect(target, flag) {
		step.SetURI = template
		return step, err
	}
	location, dropQuery := strings.CutSuffix(string(template), "?")
	switch {
	case dropQuery:
	case strings.Contains(location, "?"):
		location += "${and_args}"
	default:
		location += "${is_args}${args}"
	}
	step.Respond = &routing.Response{Status: http.StatusFound, Location: routing.Template(location)}
	if flag == "permanent" {
		step.Respond.Status = http.StatusMovedPermanently
	}
	return step, err
}
