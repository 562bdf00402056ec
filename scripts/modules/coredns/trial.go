package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/coredns/caddy"
	"github.com/coredns/coredns/core/dnsserver"
	clog "github.com/coredns/coredns/plugin/pkg/log"
)

const (
	serverType = "dns"
	// trialVariable makes this program a trial, and has its depth.
	trialVariable = "KELP_COREDNS_TRIAL"
	trialTimeout  = time.Minute
)

// trialDepth says how far a trial goes.
type trialDepth string

const (
	// untilListening sets up the plugins and opens the TCP ports. It responds to no query, so it can
	// run next to a CoreDNS that serves.
	untilListening trialDepth = "listen"
	// untilStarted is a complete start.
	untilStarted trialDepth = "start"
)

// rejection is CoreDNS's reason not to run with a Corefile.
type rejection string

func (r rejection) Error() string { return string(r) }

// tryInChild returns a rejection if CoreDNS cannot run with a Corefile, and another error if the trial
// has no result. It needs a process of its own, because plugins have global state, and can panic.
func tryInChild(path, corefile string, depth trialDepth) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), trialTimeout)
	defer cancel()
	var reason strings.Builder
	cmd := exec.CommandContext(ctx, self, path)
	cmd.Env = append(os.Environ(), trialVariable+"="+string(depth))
	cmd.Stdin = strings.NewReader(corefile)
	cmd.Stderr = &reason
	err = cmd.Run()
	exit, ended := errors.AsType[*exec.ExitError](err)
	if !ended || !exit.Exited() {
		return err
	}
	return rejection(reasonIn(reason.String()))
}

// reasonIn returns the line of a trial's output that says why it failed.
func reasonIn(output string) string {
	reason := "CoreDNS exits without a message"
	for line := range strings.Lines(output) {
		if line = strings.TrimSpace(line); line != "" {
			reason = line
		}
		if strings.HasPrefix(line, "panic: ") {
			break
		}
	}
	return reason
}

// runTrial starts CoreDNS with the Corefile on standard input, whose path is the argument, and exits.
func runTrial(depth trialDepth) {
	clog.SetOutput(os.Stderr) // a plugin can log a fatal error instead of returning it
	log.SetFlags(0)
	if depth == untilListening {
		last := dnsserver.Directives[len(dnsserver.Directives)-1]
		caddy.RegisterParsingCallback(serverType, last, func(setUp caddy.Context) error {
			endTrial(tryListening(setUp))
			return nil
		})
	}
	corefile, err := io.ReadAll(os.Stdin)
	if err == nil {
		_, err = caddy.Start(caddy.CaddyfileInput{Contents: corefile, Filepath: os.Args[1], ServerTypeName: serverType})
	}
	endTrial(err)
}

func tryListening(setUp caddy.Context) error {
	servers, err := setUp.MakeServers()
	if err != nil {
		return err
	}
	for _, server := range servers {
		listener, err := server.Listen()
		if err != nil {
			return err
		}
		if listener != nil {
			_ = listener.Close() // it shares the port with the CoreDNS that serves
		}
	}
	return nil
}

func endTrial(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, strings.Join(strings.Fields(err.Error()), " "))
		os.Exit(1)
	}
	os.Exit(0)
}
