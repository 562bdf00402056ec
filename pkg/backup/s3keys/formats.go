package s3keys

import (
	"bytes"
	"cmp"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"gopkg.in/ini.v1"

	"github.com/kelp-project/kelp/pkg/internal/textfile"
)

// csvHeader matches a first line with the column of the secret key after another one.
var csvHeader = regexp.MustCompile(`(?i)^[^\n=:#;][^\n=:#]*,"?secret access key`)

// parse recognizes the format of a file, and returns its keys. Section is "" for the default.
func parse(data []byte, section string) (Keys, error) {
	if len(data) > maxFile {
		return Keys{}, errors.New("it is too large for a credentials file")
	}
	text := strings.TrimSpace(string(textfile.Decode(data)))
	var p profile
	var err error
	switch {
	case strings.HasPrefix(text, "{"):
		err = p.readJSON([]byte(text))
	case csvHeader.MatchString(text):
		err = p.readCSV(text)
	default:
		p, err = readINI(text, section)
	}
	if err != nil {
		return Keys{}, err
	}
	if p.process {
		return Keys{}, ErrProcess
	}
	return p.Keys, p.Check()
}

// readJSON reads a download of MinIO's console, or the output of aws iam create-access-key.
func (p *profile) readJSON(text []byte) error {
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(text, &fields); err != nil {
		return errors.New("it is not valid JSON") // the error of the parser quotes the file
	}
	if inner := fields["AccessKey"]; bytes.HasPrefix(inner, []byte("{")) {
		return p.readJSON(inner)
	}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		var value string
		if err := json.Unmarshal(fields[name], &value); err == nil {
			p.set(name, value)
		}
	}
	return nil
}

// readCSV reads a download of the AWS console.
func (p *profile) readCSV(text string) error {
	rows, err := csv.NewReader(strings.NewReader(text)).ReadAll()
	if err != nil {
		return fmt.Errorf("it is not valid CSV: %w", err)
	}
	if len(rows) != 2 {
		return fmt.Errorf("it has %d rows below its header, want one", len(rows)-1)
	}
	for i, name := range rows[0] {
		p.set(name, rows[1][i])
	}
	return nil
}

// readINI returns the wanted section, else [default], else the only one with keys. Lines before the first
// section count as one, too.
func readINI(text, wanted string) (profile, error) {
	options := ini.LoadOptions{SkipUnrecognizableLines: true, SpaceBeforeInlineComment: true, IgnoreContinuation: true}
	file, err := ini.LoadSources(options, []byte(strings.ReplaceAll(text, "\t", " ")))
	if err != nil {
		return profile{}, errors.New("it has a bracket or a quote that is not closed") // the error of the parser quotes the line
	}
	var found []profile
	for _, section := range file.Sections() {
		var p profile
		for _, key := range section.Keys() {
			p.set(key.Name(), key.Value())
		}
		if p == (profile{}) {
			continue
		}
		if strings.TrimPrefix(section.Name(), "profile ") == cmp.Or(wanted, "default") {
			return p, nil
		}
		found = append(found, p)
	}
	hasSections := len(file.Sections()) > 1
	switch {
	case len(found) == 0:
		return profile{}, nil
	case wanted != "" && hasSections:
		return profile{}, fmt.Errorf("it has no keys in the section [%s], which AWS_PROFILE selects", wanted)
	case len(found) > 1:
		return profile{}, fmt.Errorf("%d sections have keys: name one [default], or select it with AWS_PROFILE", len(found))
	}
	return found[0], nil
}
