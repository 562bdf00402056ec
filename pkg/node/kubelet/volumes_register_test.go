package kubelet

import (
	"context"
	"errors"
	"testing"
)

func TestMountWaitsOnlyForRegistrationDuringBoot(t *testing.T) {
	t.Parallel()
	unregistered, missing := errors.New(`object "a"/"b" not registered`), errors.New(`configmap "b" not found`)
	results := []error{unregistered, missing, unregistered, nil}
	booting, booted := context.WithCancel(t.Context())
	get := whenRegistered(booting, func(_, name string) (string, error) {
		next := results[0]
		results = results[1:]
		return name, next
	})
	if _, err := get("a", "b"); !errors.Is(err, missing) {
		t.Errorf("during the boot: %v", err)
	}
	booted()
	if _, err := get("a", "b"); !errors.Is(err, unregistered) {
		t.Errorf("after the boot: %v", err)
	}
}
