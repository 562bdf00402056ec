package main

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"strconv"
	"time"
)

func main() {
	if err := run(os.Stdout, os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "mkvex:", err)
		os.Exit(1)
	}
}

func run(w io.Writer, args []string) error {
	set := flag.NewFlagSet("mkvex", flag.ContinueOnError)
	sbom := set.String("sbom", "", "CycloneDX SBOM of the release")
	findings := set.String("findings", "", "list advisories without a statement in this JSON output of govulncheck")
	if err := set.Parse(args); err != nil {
		return err
	}
	if *sbom == "" {
		return errors.New("-sbom is required")
	}
	statements, err := load(source)
	if err != nil {
		return err
	}
	b, err := readBill(*sbom)
	if err != nil {
		return err
	}
	if *findings != "" {
		return listUnexplained(w, *findings, b, statements)
	}
	created, err := timestamp()
	if err != nil {
		return err
	}
	statements, omitted := applicable(statements, b)
	for _, c := range omitted {
		fmt.Fprintf(os.Stderr, "mkvex: omitting the statements on %s: this build has another version\n", c)
	}
	d, err := newDocument(b, created, statements)
	if err != nil {
		return err
	}
	enc := json.NewEncoder(w)
	enc.SetIndent("", "  ")
	return enc.Encode(d)
}

func listUnexplained(w io.Writer, path string, b bill, statements []statement) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	found, err := readFindings(f)
	if err != nil {
		return fmt.Errorf("parse output of govulncheck in %s: %w", path, err)
	}
	list := unexplained(found, b, statements)
	for _, f := range list {
		fmt.Fprintln(w, f)
	}
	if len(list) > 0 {
		return fmt.Errorf("advisories without a statement: %d: upgrade the component, or add a statement to scripts/mkvex/statements.yaml", len(list))
	}
	return nil
}

// timestamp returns SOURCE_DATE_EPOCH, so that one commit always has one document, or the time.
func timestamp() (time.Time, error) {
	epoch := os.Getenv("SOURCE_DATE_EPOCH")
	if epoch == "" {
		return time.Now().UTC().Truncate(time.Second), nil
	}
	seconds, err := strconv.ParseInt(epoch, 10, 64)
	if err != nil {
		return time.Time{}, fmt.Errorf("parse SOURCE_DATE_EPOCH: %w", err)
	}
	return time.Unix(seconds, 0).UTC(), nil
}
