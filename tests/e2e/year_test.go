//go:build e2e && year

package e2e

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/plan"
	"github.com/kelp-project/kelp/tests/internal/scenario"
	"github.com/kelp-project/kelp/tests/internal/witness"
)

// year is a cluster that is left alone, with those who watch it from outside.
type year struct {
	*aloneCluster
	receiver witness.Receiver
	faults   witness.Faults
	users    witness.Users

	template     hosts.Spec // has the disk for backups
	sheet, token string     // of the first day
	version      string     // that all machines must run
	planted      []plantedMachine
}

// yearStep is something that happens in a year. The victim is for steps that need one.
type yearStep struct {
	name   string
	run    func(y *year, t *testing.T, victim *scenario.Server)
	victim int
}

const (
	yearMachines     = 4
	certificatesStep = "certificates"
	recoveryStep     = "recovery"
)

var (
	// These take kelp away from a machine, and three servers can spare only one.
	stepsInTurn = []yearStep{
		{name: "good-release", run: (*year).goodRelease},
		{name: "bad-release", run: (*year).badRelease},
		{name: "reboots", run: (*year).reboots},
		{name: "absence", run: (*year).absence},
		{name: "stopped-kelp", run: (*year).stoppedKelp},
	}
	// Each of these happens during one of those.
	stepsBeside = []yearStep{
		{name: "dead-webhook", run: (*year).deadWebhook},
		{name: "filling-disk", run: (*year).fillingDisk},
		{name: "backup-disk", run: (*year).missingBackupDisk},
	}
)

// Three servers and an agent run WordPress through the events of a year, and get no command that changes
// the cluster. KELP_YEAR_SEED selects the order and the victims, and KELP_YEAR_STEPS some steps.
func TestYear(t *testing.T) {
	plan.Declare(t, plan.Needs{Alone: true, Limit: 2 * time.Hour})
	seed := numberFrom(t, "KELP_YEAR_SEED", 1)
	chosen := chosenSteps(t)
	rounds := drawRounds(seed, chosen)
	t.Log("seed", seed, "has the rounds", rounds)

	y := startYear(t, slices.Contains(chosen, certificatesStep))
	began := time.Now()
	stopUsers := y.startUsers(t)
	for _, round := range rounds {
		var running sync.WaitGroup
		for _, step := range round {
			running.Go(func() { t.Run(step.name, func(t *testing.T) { step.run(y, t, y.all[step.victim]) }) })
		}
		running.Wait()
		y.awaitWhole(t)
	}
	ended := time.Now()
	t.Run("alerts", func(t *testing.T) { y.checkAlerts(t, began) })
	t.Run("history", func(t *testing.T) { y.checkHistory(t, began, ended) })
	y.awaitBackup(t, ended)
	stopUsers()
	if slices.Contains(chosen, recoveryStep) && !t.Failed() { // it destroys the logs
		t.Run(recoveryStep, func(t *testing.T) { y.recoverFromSheet(t, ended) })
	}
}

func (s yearStep) String() string { return s.name }

func chosenSteps(t *testing.T) []string {
	all := []string{certificatesStep, recoveryStep}
	for _, s := range slices.Concat(stepsInTurn, stepsBeside) {
		all = append(all, s.name)
	}
	chosen := strings.Fields(strings.ReplaceAll(os.Getenv("KELP_YEAR_STEPS"), ",", " "))
	for _, name := range chosen {
		if !slices.Contains(all, name) {
			t.Fatalf("there is no step %q, only %s", name, strings.Join(all, ", "))
		}
	}
	if len(chosen) == 0 {
		return all
	}
	return chosen
}

// drawRounds returns lists of steps that run together. A choice of steps keeps the order, the company and
// the victims that they have in the whole year.
func drawRounds(seed uint64, chosen []string) [][]yearStep {
	random := rand.New(rand.NewPCG(seed, 0))
	// A start of kelp would renew the certificates, so they expire first.
	rounds := [][]yearStep{{{name: certificatesStep, run: (*year).outliveCertificates}}}
	for _, i := range random.Perm(len(stepsInTurn)) {
		rounds = append(rounds, []yearStep{stepsInTurn[i]})
	}
	for _, step := range stepsBeside {
		i := 1 + random.IntN(len(stepsInTurn))
		rounds[i] = append(rounds[i], step)
	}
	for i, round := range rounds {
		victims := random.Perm(yearMachines)
		for j := range round {
			round[j].victim = victims[j]
		}
		rounds[i] = slices.DeleteFunc(round, func(s yearStep) bool { return !slices.Contains(chosen, s.name) })
	}
	return slices.DeleteFunc(rounds, func(round []yearStep) bool { return len(round) == 0 })
}

func startYear(t *testing.T, plantsCertificates bool) *year {
	y := &year{template: hosts.Spec{Name: "year", BindWritable: map[string]string{backupDisk: t.TempDir()}}}
	y.receiver.Log = func(a witness.Alert) { logNow(t, a) }
	url := scenario.ServeInLab(t, &y.receiver)
	y.aloneCluster = bootAloneCluster(t, y.template, fmt.Sprintf("{webhook: %s/api/v2/alerts, heartbeat: %[1]s}", url), yearMachines-1, 1)
	if plantsCertificates {
		y.plantCertificates(t)
	}
	y.version = y.servers[0].Version(t)
	y.publisher.Publish(t, scenario.Withdrawn) // so that there is a list
	y.deploy(t)
	y.setUpBackups(t)
	y.awaitDatabase(t)
	logNow(t, "the cluster is left alone")
	return y
}

func logNow(t *testing.T, values ...any) {
	t.Helper()
	t.Log(append([]any{time.Now().Format(time.TimeOnly)}, values...)...)
}

// eventuallyOn repeats a script, because its machine can be in a reboot.
func eventuallyOn(t *testing.T, s *scenario.Server, script string) {
	t.Helper()
	hosts.Eventually(t, scenario.Ready, script+" on "+s.Name, func(ctx context.Context) error {
		_, err := s.Shell(ctx, script)
		return err
	})
}

// awaitWhole waits until the cluster could take the next fault.
func (y *year) awaitWhole(t *testing.T) {
	first := y.servers[0]
	eventuallyOn(t, first, "kelp kubectl wait nodes --all --for=condition=Ready --timeout=0")
	first.AwaitVoters(t, scenario.FailedOver, len(y.servers), 0)
	first.AwaitUncordoned(t)
	for _, s := range y.all {
		y.site.On(s).AwaitPosts(t, "Hello world!")
		if got := s.Version(t); got != y.version {
			t.Errorf("%s runs kelp %s, want %s", s.Name, got, y.version)
		}
	}
	first.AwaitCopied(t, "wordpress/files")
	y.awaitDatabase(t)
	y.checkWrites(t, first, time.Now())
}
