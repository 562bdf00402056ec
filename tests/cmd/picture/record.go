package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

const prompt = "$ "

// step is a command in the picture.
type step struct {
	command string
	await   string // if set, the command is repeated until its output has this text
}

// The pod listens on port 8080, so the target port of the Service is the mistake.
var steps = []step{
	{command: "kelp kubectl create deployment web --image=kelp.local/busybox:v1.35.0 --port=8080 -- httpd -f -p 8080"},
	{command: "kelp kubectl expose deployment web --port=80 --target-port=8000"},
	{command: "kelp kubectl create ingress web --rule='www.example.com/*=web:80,tls'"},
	{command: "kelp doctor | sed -E '/^(warning|note)/,/^good/d'", await: "targetPort 8000"},
}

// record runs the steps on a server, and returns their commands with the unchanged output.
func record(ctx context.Context, h *hosts.Host) (string, error) {
	if _, err := h.Run(ctx, hosts.KelpPath, "status", "--wait"); err != nil {
		return "", err
	}
	var transcript strings.Builder
	for _, s := range steps {
		out, err := s.run(ctx, h)
		if err != nil {
			return "", err
		}
		transcript.WriteString(prompt + s.command + "\n" + out)
	}
	return transcript.String(), nil
}

func (s step) run(ctx context.Context, h *hosts.Host) (string, error) {
	if s.await == "" {
		return h.Shell(ctx, s.command)
	}
	var out string
	err := hosts.Until(ctx, 5*time.Minute, func(ctx context.Context) (err error) {
		out, err = h.Shell(ctx, s.command)
		if err != nil {
			return err
		}
		if !strings.Contains(out, s.await) {
			return fmt.Errorf("run %s: the output lacks %q:\n%s", s.command, s.await, out)
		}
		return nil
	})
	return out, err
}
