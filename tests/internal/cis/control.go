package cis

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Verdict is how kelp meets a control.
type Verdict string

// The verdicts.
const (
	// Passes is for controls that kelp meets without any settings.
	Passes Verdict = "passes"
	// Hardened is for controls that kelp meets only with the profile hardened.
	Hardened Verdict = "hardened"
	// NotApplicable is for controls about something that kelp does not have.
	NotApplicable Verdict = "not applicable"
	// Manual is for controls about the users' objects. Their checks cover the objects that come with
	// kelp.
	Manual Verdict = "manual"
)

// Check returns an error if the state of a host violates a control.
type Check func(Evidence) error

// Control is a control of the benchmark.
type Control struct {
	ID          string
	Requirement string
	Verdict
	// Details says how kelp meets the control, which setting it needs, or why it does not apply.
	Details string
	Check   Check
}

// OnAgents reports whether the control applies to all nodes, not only to servers.
func (c Control) OnAgents() bool { return strings.HasPrefix(c.ID, "4.") }

// Section is a section of the benchmark.
type Section struct {
	Title    string
	Controls []Control
}

// Controls returns all controls of the benchmark.
func Controls() []Section {
	return []Section{
		{"1.1 Control plane files", controlPlaneFiles()},
		{"1.2 API server", apiServer()},
		{"1.3 Controller manager", controllerManager()},
		{"1.4 Scheduler", scheduler()},
		{"2 etcd", etcd()},
		{"3 Authentication and logging", authentication()},
		{"4.1 Node files", nodeFiles()},
		{"4.2 Kubelet", kubelet()},
		{"4.3 kube-proxy", kubeProxy()},
		{"5.1 RBAC and service accounts", rbac()},
		{"5.2 Pod security", podSecurity()},
		{"5.3 to 5.6 Network, Secrets, admission and other policies", general()},
	}
}

// all requires that all checks pass.
func all(checks ...Check) Check {
	return func(e Evidence) error {
		var errs []error
		for _, check := range checks {
			errs = append(errs, check(e))
		}
		return errors.Join(errs...)
	}
}

// argument requires that an argument of a component has a value.
func argument(component, name, want string) Check {
	return func(e Evidence) error {
		if got, ok := e.Args[component][name]; !ok || got != want {
			return fmt.Errorf("%s has --%s=%q, want %q", component, name, got, want)
		}
		return nil
	}
}

// given requires that arguments of a component are set.
func given(component string, names ...string) Check {
	return func(e Evidence) error {
		for _, name := range names {
			if e.Args[component][name] == "" {
				return fmt.Errorf("%s has no --%s", component, name)
			}
		}
		return nil
	}
}

// absent requires that an argument of a component is not set.
func absent(component, name string) Check {
	return func(e Evidence) error {
		if len(e.Args[component]) == 0 {
			return fmt.Errorf("the arguments of %s are unknown", component)
		}
		if got, ok := e.Args[component][name]; ok {
			return fmt.Errorf("%s has --%s=%s", component, name, got)
		}
		return nil
	}
}

// contains requires that an argument with a list contains an item.
func contains(component, name, item string) Check {
	return func(e Evidence) error {
		if !slices.Contains(strings.Split(e.Args[component][name], ","), item) {
			return fmt.Errorf("%s has --%s=%q, without %s", component, name, e.Args[component][name], item)
		}
		return nil
	}
}

// lacks requires that an argument with a list does not contain an item.
func lacks(component, name, item string) Check {
	return func(e Evidence) error {
		if len(e.Args[component]) == 0 {
			return fmt.Errorf("the arguments of %s are unknown", component)
		}
		if contains(component, name, item)(e) == nil {
			return fmt.Errorf("%s has %s in --%s", component, item, name)
		}
		return nil
	}
}
