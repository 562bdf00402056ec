package main

import (
	"encoding/json"
	"log"
	"os"
)

const (
	// terminationLog is the only file that the container can write and its node can find.
	terminationLog = "/dev/termination-log"
	// reportVariable names another file.
	reportVariable = "KELP_COREDNS_REPORT"
)

// note says why a part of the configuration is not in effect. pkg/node/kubelet reads it.
type note struct {
	Key      string `json:"key,omitempty"` // of coredns-custom; empty for the Corefile
	Rejected bool   `json:"rejected,omitempty"`
	Reason   string `json:"reason"`
}

// report logs the notes, and replaces those in a file. Each is a line of JSON.
func report(path string, notes []note) error {
	var lines []byte
	for _, n := range notes {
		if n.Key != "" {
			log.Printf("[WARNING] key %s of coredns-custom is not in effect: %s", n.Key, n.Reason)
		}
		line, err := json.Marshal(n)
		if err != nil {
			return err
		}
		lines = append(lines, line...)
		lines = append(lines, '\n')
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_TRUNC, 0) // a mount cannot be replaced
	if err != nil {
		return err
	}
	defer file.Close()
	_, err = file.Write(lines)
	return err
}
