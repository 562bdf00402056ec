package cis

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

func authentication() []Control {
	return []Control{
		{"3.1.1", "Users do not authenticate with client certificates", Manual, "use an OIDC provider: set `oidc-issuer-url` or `authentication-config` in `args.apiserver`, and keep the admin kubeconfig for emergencies", nil},
		{"3.1.2", "Users do not authenticate with service-account tokens", Manual, "see 3.1.1", nil},
		{"3.1.3", "Users do not authenticate with bootstrap tokens", Passes, "the API server rejects them; join tokens are not valid for the Kubernetes API", isNot(apiserverName, "enable-bootstrap-token-auth", "true")},
		{"3.2.1", "There is an audit policy", Hardened, "`audit-policy-file`", given(apiserverName, "audit-policy-file")},
		{"3.2.2", "The audit policy covers security-relevant requests", Hardened, "requests for Secrets without their contents, changes, `exec` and similar requests", auditsRequests},
	}
}

// auditsRequests requires that the audit log has changes of pods, exec requests, and requests for
// Secrets without their contents.
func auditsRequests(e Evidence) error {
	want := map[string]bool{"secrets get Metadata": false, "pods/exec get Metadata": false, "pods create Request": false}
	for _, event := range e.Audit {
		if _, ok := want[event.String()]; ok {
			want[event.String()] = true
		}
		if event.Resource == "secrets" && event.Level != "Metadata" {
			return fmt.Errorf("the audit log has requests for Secrets with level %s", event.Level)
		}
	}
	var missing []string
	for event, found := range want {
		if !found {
			missing = append(missing, event)
		}
	}
	if len(missing) > 0 {
		slices.Sort(missing)
		return fmt.Errorf("the audit log does not have %s", strings.Join(missing, ", "))
	}
	return nil
}

func rbac() []Control {
	const packaged, roles = "packaged components do not have this permission", "the roles of kelp do not allow it"
	return []Control{
		{"5.1.1", "cluster-admin is bound only where it is needed", Manual, "kelp adds no binding to that of Kubernetes for `system:masters`", onlyDefaultAdmins},
		{"5.1.2", "Access to Secrets is minimal", Manual, "only the gateway can read Secrets: those of its namespace, with the keys of all websites", packagedCannot("get secrets")},
		{"5.1.3", "Roles do not use wildcards", Manual, "the roles of kelp do not", rolesLack("*")},
		{"5.1.4", "Permission to create pods is minimal", Manual, packaged, packagedCannot("create pods")},
		{"5.1.5", "Default service accounts are not used", Manual, "kelp uses none; [disable their tokens](../secure.md#isolate-a-namespace) in your namespaces", nil},
		{"5.1.6", "Service-account tokens are mounted only where they are needed", Manual, "the packaged pods need theirs", nil},
		{"5.1.7", "The group system:masters is not used", Manual, "the certificates `admin` and `kelp` of servers belong to it, in files with mode 0600; create your own users instead of copying them", nil},
		{"5.1.8", "Permissions to bind, impersonate and escalate are minimal", Manual, roles, rolesLack("bind", "impersonate", "escalate")},
		{"5.1.9", "Permission to create persistent volumes is minimal", Manual, "packaged components do not have it; kelp itself creates those of `local-path`", nil},
		{"5.1.10", "Access to the proxy of nodes is minimal", Manual, "only the API server has it, as the client of kubelets", rolesLack("nodes/proxy")},
		{"5.1.11", "Permission to approve certificate requests is minimal", Manual, roles, rolesLack("certificatesigningrequests/approval")},
		{"5.1.12", "Permission to change webhooks is minimal", Manual, roles, rolesLack("validatingwebhookconfigurations", "mutatingwebhookconfigurations")},
		{"5.1.13", "Permission to create service-account tokens is minimal", Manual, roles, rolesLack("serviceaccounts/token")},
	}
}

func onlyDefaultAdmins(e Evidence) error {
	if len(e.Admins) != 1 || e.Admins[0] != "cluster-admin Group system:masters" {
		return fmt.Errorf("cluster-admin is bound by %q", e.Admins)
	}
	return nil
}

// packagedCannot requires that packaged components lack a permission in kube-system.
func packagedCannot(permission string) Check {
	return func(e Evidence) error {
		if len(e.Permissions[permission]) == 0 {
			return errors.New("the permission to " + permission + " is unknown")
		}
		for account, allowed := range e.Permissions[permission] {
			if allowed {
				return fmt.Errorf("%s is allowed to %s", account, permission)
			}
		}
		return nil
	}
}

// rolesLack requires that the roles of kelp contain none of these resources and verbs.
func rolesLack(words ...string) Check {
	return func(e Evidence) error {
		if len(e.Roles) == 0 {
			return errors.New("the roles are unknown")
		}
		for _, r := range e.Roles {
			for _, word := range words {
				if slices.Contains(r.Words, word) {
					return fmt.Errorf("role %s has %q", r.Name, word)
				}
			}
		}
		return nil
	}
}

func podSecurity() []Control {
	const restricted = "Pod Security `restricted`"
	return []Control{
		{"5.2.1", "A policy controls the security of pods", Hardened, "Pod Security, unless a label of the namespace changes it", rejectsPod("privileged")},
		{"5.2.2", "Privileged containers are rejected", Hardened, restricted, rejectsPod("privileged")},
		{"5.2.3", "Pods cannot use the host's process IDs", Hardened, restricted, rejectsPod("host-pid")},
		{"5.2.4", "Pods cannot use the host's IPC", Hardened, restricted, rejectsPod("host-ipc")},
		{"5.2.5", "Pods cannot use the host's network", Hardened, restricted, rejectsPod("host-network")},
		{"5.2.6", "Containers cannot escalate privileges", Hardened, restricted, rejectsPod("escalation")},
		{"5.2.7", "Containers do not run as root", Hardened, restricted, rejectsPod("root")},
		{"5.2.8", "Containers do not have NET_RAW", Hardened, restricted, rejectsPod("net-raw")},
		{"5.2.9", "Containers have no capabilities", Hardened, restricted, rejectsPod("capabilities")},
		{"5.2.10", "Windows HostProcess containers are rejected", NotApplicable, "all nodes run Linux", nil},
		{"5.2.11", "Pods cannot mount directories of the host", Hardened, restricted, rejectsPod("host-path")},
		{"5.2.12", "Pods cannot use ports of the host", Hardened, restricted, rejectsPod("host-port")},
	}
}

// rejectsPod requires that the API server rejects one of the pods, and accepts the compliant one.
func rejectsPod(name string) Check {
	return func(e Evidence) error {
		if !e.Admitted[compliant] {
			return errors.New("the compliant pod is rejected")
		}
		if admitted, tried := e.Admitted[name]; admitted || !tried {
			return fmt.Errorf("the pod %q is accepted", name)
		}
		return nil
	}
}

func general() []Control {
	return []Control{
		{"5.3.1", "The CNI plugin supports NetworkPolicies", Passes, "see [network policies](../reference/cluster.md#network-policies)", enforcesNetworkPolicies},
		{"5.3.2", "All namespaces have NetworkPolicies", Manual, "see [an example](../secure.md#isolate-a-namespace)", nil},
		{"5.4.1", "Secrets are mounted as files, not as variables", Manual, "", nil},
		{"5.4.2", "Secrets are stored externally", Manual, "for a KMS, see [encryption](../secure.md#use-a-kms-or-your-own-configuration)", nil},
		{"5.5.1", "Image provenance is verified", Manual, "`ImagePolicyWebhook` with `admission-control-config-file` in `args.apiserver`", nil},
		{"5.6.1", "Namespaces separate resources", Manual, "", nil},
		{"5.6.2", "The seccomp profile of pods is RuntimeDefault", Passes, "", defaultSeccomp},
		{"5.6.3", "Pods have security contexts", Manual, "the packaged pods have them", nil},
		{"5.6.4", "The default namespace is not used", Manual, "kelp does not use it", nil},
	}
}

func enforcesNetworkPolicies(e Evidence) error {
	if state := e.Components["network-policy"]; state != "ready" {
		return fmt.Errorf("the component network-policy is %q", state)
	}
	return nil
}
