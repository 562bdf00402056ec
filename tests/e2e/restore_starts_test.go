//go:build e2e

package e2e

import (
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

const withoutNode = "components: {disableAgent: true}\n"

// A restore ends with a server that starts, although its inputs have mistakes: on the same machine with the
// last working inputs, and on a new machine without the invalid arguments.
func TestRestoreEndsWithAServerThatStarts(t *testing.T) {
	scenario.NeedHosts(t, 1)
	const (
		settings   = scenario.ConfigFile + ".d/arguments.yaml"
		encryption = "/etc/kelp/encryption.yaml"
		noKeys     = "apiVersion: apiserver.config.k8s.io/v1\nkind: EncryptionConfiguration\n" +
			"resources: [{resources: [secrets], providers: [{identity: {}}]}]\n"
	)
	s := scenario.OwnServer(t, scenario.SpecNamed("starts"), withoutNode)
	s.MustShell(t, "mkdir -p "+scenario.ConfigFile+".d")
	writeAll(t, s, map[string]string{
		auditPolicyInput: validInputs[auditPolicyInput], encryption: noKeys,
		settings: "args: {apiserver: [event-ttl=2h, audit-policy-file=" + auditPolicyInput + ", encryption-provider-config=" + encryption + "]}\n",
	})
	s.MustStartKelp(t)
	s.MustKubectl(t, "create", "configmap", "kept")
	s.AwaitOutputWithin(t, scenario.Ready, "grep -c '\"path\": *\""+auditPolicyInput+"' "+workingInputsFile, "1")
	s.MustWriteFile(t, auditPolicyInput, strings.Replace(validInputs[auditPolicyInput], "None", "Nnoe", 1))
	s.MustWriteFile(t, encryption, "resources: [")
	s.MustShell(t, "cp "+s.SaveSnapshot(t, "broken")+" /root/broken.snapshot.zst; cp "+scenario.DataDir+"/server/token /root/token")
	const restore = "kelp snapshot restore --token-file=/root/token /root/broken.snapshot.zst"
	restoreAndStart := func(t *testing.T, want ...string) {
		out := s.MustShell(t, restore)
		t.Log(out)
		expectIn(t, out, want...)
		_, next, _ := strings.Cut(out, "\nNext: ")
		s.MustShell(t, next)
		s.AwaitOutput(t, "kelp kubectl get configmap kept -o name", "configmap/kept")
	}

	t.Run("an input without a fallback stops the restore", func(t *testing.T) {
		s.MustStopKelp(t)
		s.CheckError(t, encryption, strings.Fields(restore)[1:]...)
		s.MustShell(t, "test ! -e "+scenario.DataDir+"/server/db/restored.json")
		s.MustWriteFile(t, encryption, noKeys)
	})
	t.Run("the same machine keeps its last working inputs", func(t *testing.T) { restoreAndStart(t, auditPolicyInput) })
	t.Run("and its last valid configuration", func(t *testing.T) {
		s.MustStopKelp(t)
		s.MustWriteFile(t, mistakenSettings, "node-lable: [a=b]\n")
		restoreAndStart(t, mistakenSettings)
	})
	t.Run("also with a flag of the start", func(t *testing.T) {
		s.MustKubectl(t, "create", "configmap", "later")
		s.MustStopKelp(t)
		s.MustShell(t, "systemctl set-environment KELP_RESTORE=/root/broken.snapshot.zst")
		s.MustStartKelp(t)
		s.MustShell(t, "systemctl unset-environment KELP_RESTORE")
		if s.HasConfigMap(t, "later") {
			t.Error("the snapshot was not restored")
		}
	})
	t.Run("a new machine leaves out the invalid argument", func(t *testing.T) {
		s.MustStopKelp(t)
		lost := []string{scenario.DataDir + "/*", "/etc/kelp/identity.json", settings, mistakenSettings, auditPolicyInput, encryption}
		s.MustShell(t, "rm -r "+strings.Join(lost, " "))
		s.CheckError(t, encryption, strings.Fields(restore)[1:]...)
		s.MustShell(t, "test -e "+encryption+"; test ! -e "+auditPolicyInput)
		s.MustWriteFile(t, encryption, noKeys)
		restoreAndStart(t, "args.apiserver: audit-policy-file="+auditPolicyInput+" (invalid: ")
		expectIn(t, s.MustShell(t, "kelp config"), "event-ttl=2h", "encryption-provider-config")
	})
}

// A server that has lost its keys gets them back without going back in time, and never creates new ones.
func TestLostKeysComeBack(t *testing.T) {
	scenario.NeedHosts(t, 1)
	s := scenario.OwnServer(t, scenario.SpecNamed("keys"), withoutNode)
	s.MustStartKelp(t)
	s.MustShell(t, "cp "+s.SaveSnapshot(t, "old")+" /root/old.snapshot.zst; cp "+scenario.DataDir+"/server/token /root/old-token")
	s.MustShell(t, "kelp certificate rotate-ca; kelp token rotate --role=server")
	s.MustKubectl(t, "create", "secret", "generic", "hidden", "--from-literal=word="+scenario.SecretText)
	keys, token := s.MustShell(t, caKeysHash), s.ServerToken(t)
	startsAsBefore := func(t *testing.T) {
		s.MustStartKelp(t)
		s.CheckSecretText(t)
		s.AwaitOutput(t, caKeysHash, keys)
		s.AwaitOutput(t, "cat "+scenario.DataDir+"/server/token", token)
	}

	const ownCopy = scenario.DataDir + "/server/deleted-objects/cluster-keys"

	t.Run("without a copy, kelp says what it needs", func(t *testing.T) {
		s.MustStopKelp(t)
		s.MustShell(t, "rm -r "+scenario.TLSDir+" "+scenario.SnapshotsDir+"/* /etc/kelp/identity.json; rm -rf "+ownCopy)
		const missing = "are missing from " + scenario.DataDir + "/server/tls"
		s.CheckError(t, missing, "certificate", "rotate")
		s.MustShell(t, "systemctl start --no-block kelp")
		s.AwaitDiagnosis(t, scenario.Ready, "problem", missing, "has no snapshot", "copy the cluster's newest snapshot to "+scenario.SnapshotsDir)
		t.Log(s.MustShell(t, "kelp doctor || true"))
		s.MustShell(t, "cp /root/old.snapshot.zst "+scenario.SnapshotsDir+"; systemctl start --no-block kelp")
		s.AwaitLog(t, scenario.Ready, "write the server token from the time of a snapshot to "+scenario.DataDir+"/server/token")
		s.MustShell(t, "systemctl stop kelp; test ! -e "+scenario.TLSDir+"; cp /root/old-token "+scenario.DataDir+"/server/token")
		startsAsBefore(t)
	})
	t.Run("before the first snapshot", func(t *testing.T) {
		s.AwaitOutputWithin(t, scenario.Ready, "ls "+ownCopy+" | wc -l", "1")
		s.MustStopKelp(t)
		s.MustShell(t, "rm -r "+scenario.TLSDir+" "+scenario.SnapshotsDir+"/*")
		startsAsBefore(t)
	})
	t.Run("with etcd", func(t *testing.T) {
		s.SaveSnapshot(t, "new")
		s.MustStopKelp(t)
		s.MustShell(t, "echo 'datastore: {kind: etcd}' >>"+scenario.ConfigFile)
		s.MustStartKelp(t)
		for _, lost := range []string{"", "{etcd-ca.*,sealing.keys}"} {
			s.MustStopKelp(t)
			s.MustShell(t, "bash -c 'rm -r "+scenario.TLSDir+lost+"'")
			startsAsBefore(t)
		}
	})
}
