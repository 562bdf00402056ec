package preflight

// Output is a report as kelp check prints it.
type Output struct {
	Findings []Row `json:"findings"`
	Holder   int   `json:"holder,omitempty"`
}

// Row is a finding as kelp check prints it.
type Row struct {
	Level   string `json:"level"` // good, warning or error
	Check   string `json:"check"`
	Text    string `json:"text"`
	Fix     string `json:"fix,omitempty"`
	Command string `json:"command,omitempty"`
}

// Output returns the report for the table and the JSON of kelp check.
func (r Report) Output() Output {
	out := Output{Holder: r.Holder}
	for _, f := range r.Findings {
		row := Row{Level: string(f.Level), Check: f.Subject, Text: f.Text, Fix: fixOf(f), Command: f.Command}
		if f.Level == Error {
			row.Level = "error"
		}
		out.Findings = append(out.Findings, row)
	}
	return out
}
