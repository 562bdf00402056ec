package cis

import (
	"encoding/json"
	"fmt"
	"strings"

	rbacv1 "k8s.io/api/rbac/v1"
)

// packagedAccounts are the service accounts of packaged components, as NAMESPACE:NAME.
var packagedAccounts = []string{"kube-system:coredns", "kelp-gateway:gateway"}

func serverProbes() []probe {
	var probes []probe
	for _, component := range []string{apiserverName, controllerManagerName, schedulerName, etcdName} {
		probes = append(probes, probe{"kelp args --output=flags " + component, func(e *Evidence, text string) error {
			e.Args[component] = parseFlags(text)
			return nil
		}})
	}
	return append(probes,
		probe{"sed -n '/providers:/{n;s/.*- \\([a-z]*\\):.*/\\1/p;q}' /run/kelp/encryption.yaml", func(e *Evidence, text string) error {
			e.Provider = strings.TrimSpace(text)
			return nil
		}},
		probe{"kelp status -o json", parseComponents},
		probe{"kelp kubectl get clusterrolebindings -o json", parseAdmins},
		probe{"kelp kubectl get clusterroles,roles -A -o json", parseRoles},
		probe{permissionScript(), parsePermissions},
		probe{"kelp kubectl -n default create --dry-run=server -f - 2>&1 <<'END' || true\n" + podManifests() + "END\n", func(e *Evidence, text string) (err error) {
			e.Admitted, err = parseAdmitted(text)
			return err
		}},
		probe{auditScript, parseAudit},
	)
}

func parseFlags(text string) map[string]string {
	args := map[string]string{}
	for line := range strings.Lines(text) {
		name, value, _ := strings.Cut(strings.TrimSpace(strings.TrimPrefix(line, "--")), "=")
		if old, ok := args[name]; ok {
			value = old + "," + value
		}
		args[name] = value
	}
	return args
}

func parseComponents(e *Evidence, text string) error {
	var status struct {
		Components []struct{ Name, State string }
	}
	if err := json.Unmarshal([]byte(text), &status); err != nil {
		return fmt.Errorf("decode status: %w", err)
	}
	e.Components = map[string]string{}
	for _, c := range status.Components {
		e.Components[c.Name] = c.State
	}
	return nil
}

func parseAdmins(e *Evidence, text string) error {
	var list rbacv1.ClusterRoleBindingList
	if err := json.Unmarshal([]byte(text), &list); err != nil {
		return fmt.Errorf("decode role bindings: %w", err)
	}
	for _, b := range list.Items {
		for _, s := range b.Subjects {
			if b.RoleRef.Name == "cluster-admin" {
				e.Admins = append(e.Admins, b.Name+" "+s.Kind+" "+s.Name)
			}
		}
	}
	return nil
}

// parseRoles parses Roles and ClusterRoles. Those of Kubernetes have a label.
func parseRoles(e *Evidence, text string) error {
	var list struct{ Items []rbacv1.ClusterRole }
	if err := json.Unmarshal([]byte(text), &list); err != nil {
		return fmt.Errorf("decode roles: %w", err)
	}
	for _, r := range list.Items {
		if r.Labels["kubernetes.io/bootstrapping"] != "" {
			continue
		}
		role := Role{Name: r.Name}
		for _, rule := range r.Rules {
			role.Words = append(append(role.Words, rule.Resources...), rule.Verbs...)
		}
		e.Roles = append(e.Roles, role)
	}
	return nil
}

// permissionScript returns a script that prints the permissions of packaged components in
// kube-system, where a pod can get all permissions.
func permissionScript() string {
	return `for permission in 'get secrets' 'create pods'; do
	for account in ` + strings.Join(packagedAccounts, " ") + `; do
		echo "$permission,$account,$(kelp kubectl auth can-i $permission --namespace=kube-system --as=system:serviceaccount:$account 2>/dev/null || true)"
	done
done`
}

func parsePermissions(e *Evidence, text string) error {
	for line := range strings.Lines(text) {
		fields := strings.Split(strings.TrimSpace(line), ",")
		if len(fields) != 3 || fields[2] != "yes" && fields[2] != "no" {
			return fmt.Errorf("parse permission %q", line)
		}
		if e.Permissions[fields[0]] == nil {
			e.Permissions[fields[0]] = map[string]bool{}
		}
		e.Permissions[fields[0]][fields[1]] = fields[2] == "yes"
	}
	return nil
}

// auditLog is the path in the hardened profile.
const auditLog = "/var/log/kelp/audit.log"

// auditScript makes requests that must be in the audit log, and prints the log. The requests for the
// test pods are already in it.
const auditScript = `kelp kubectl -n kube-system get secrets --ignore-not-found nothing
kelp kubectl -n kube-system exec deployment/coredns -- /nothing 2>/dev/null || true
if [ -f ` + auditLog + ` ]; then grep -hE '"resource":"(secrets|pods)"' ` + auditLog + ` || true; fi`

func parseAudit(e *Evidence, text string) error {
	for line := range strings.Lines(text) {
		var event struct {
			Level, Verb string
			ObjectRef   struct{ Resource, Subresource string }
		}
		if err := json.Unmarshal([]byte(line), &event); err != nil {
			return fmt.Errorf("decode audit log: %w", err)
		}
		resource := event.ObjectRef.Resource
		if event.ObjectRef.Subresource != "" {
			resource += "/" + event.ObjectRef.Subresource
		}
		e.Audit = append(e.Audit, Event{resource, event.Verb, event.Level})
	}
	return nil
}
