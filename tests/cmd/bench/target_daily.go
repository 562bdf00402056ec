package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/tests/internal/website"
)

// startCommands prints the milliseconds of CPU time that one start of kubectl takes.
const startCommands = `for i in $(seq 20); do kelp kubectl version --client >/dev/null; done
awk '{print ($16 + $17) * 10 / 20}' /proc/$$/stat`

// readDaily measures what users wait for on a running server, and then its memory with large definitions.
func (m *subject) readDaily(ctx context.Context) ([]reading, error) {
	if err := m.start(ctx, m.settle/3); err != nil {
		return nil, err
	}
	command, err := m.number(ctx, startCommands)
	if err != nil {
		return nil, err
	}
	var saves, answers []float64
	for i := range rounds {
		seconds, err := m.timed(ctx, fmt.Sprint("kelp snapshot save --name=run", i))
		if err != nil {
			return nil, err
		}
		saves = append(saves, seconds)
	}
	for i := range 1 + rounds { // the first site starts the gateway
		seconds, err := m.applySite(ctx, fmt.Sprint("shop", i))
		if err != nil {
			return nil, err
		}
		answers = append(answers, seconds)
	}
	if err := m.checkRuntime(ctx, rounds); err != nil {
		return nil, err
	}
	deletion, err := m.deleteNamespace(ctx, "shop1")
	if err != nil {
		return nil, err
	}
	memory, err := m.readDefinitions(ctx)
	return append([]reading{
		{"`kelp kubectl version --client`: CPU time, ms", command},
		{"`snapshot save` of a new cluster, ms", 1000 * medianOf(saves)},
		{"`apply` until the gateway answers, with a claim, ms", 1000 * medianOf(answers[1:])},
		{"deletion of a namespace with a pod and a claim, s", deletion},
	}, memory...), err
}

// timed returns the seconds that a script takes.
func (m *subject) timed(ctx context.Context, script string) (float64, error) {
	began := time.Now()
	_, err := m.host.Shell(ctx, script)
	return time.Since(began).Seconds(), err
}

// number returns what a script prints.
func (m *subject) number(ctx context.Context, script string) (n float64, err error) {
	out, err := m.host.Shell(ctx, script)
	if err == nil {
		_, err = fmt.Sscan(out, &n)
	}
	return n, err
}

// applySite returns the seconds from the start of kubectl until a site with a claim answers, in a namespace of its name.
func (m *subject) applySite(ctx context.Context, name string) (float64, error) {
	if _, err := m.host.Kubectl(ctx, "create", "namespace", name); err != nil {
		return 0, err
	}
	if err := pause(ctx, m.settle/30); err != nil {
		return 0, err
	}
	target := website.Target{Site: website.Site{Name: name, Replicas: 1, NoPreStop: true, Claim: true, NoProbe: true}, Address: m.host.Address, Dial: m.lab.Dial}
	began := time.Now()
	if _, err := m.host.RunInput(ctx, website.Manifests(webImage, target.Site), "kelp", "kubectl", "-n", name, "apply", "-f", "-"); err != nil {
		return 0, err
	}
	return since(ctx, began, "the site answers", func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
		defer cancel()
		_, err := target.Get(ctx)
		return err
	})
}

func (m *subject) deleteNamespace(ctx context.Context, name string) (float64, error) {
	began := time.Now()
	if err := m.client.CoreV1().Namespaces().Delete(ctx, name, metav1.DeleteOptions{}); err != nil {
		return 0, fmt.Errorf("delete namespace: %w", err)
	}
	return since(ctx, began, "the namespace is gone", func(ctx context.Context) error {
		if _, err := m.client.CoreV1().Namespaces().Get(ctx, name, metav1.GetOptions{}); !apierrors.IsNotFound(err) {
			return errors.Join(errors.New("it exists"), err)
		}
		return nil
	})
}
