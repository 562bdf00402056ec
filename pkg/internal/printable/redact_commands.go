package printable

import "regexp"

// commandPatterns match where the kubelet and the runtime repeat the commands, probes and hooks of a pod, which
// often contain passwords. A log escapes the quotes in these messages once or more.
var commandPatterns = []pattern{
	// By mistake, the name of a program can be an option or a whole command line.
	{
		regexp.MustCompile(`\bexec: (\\*")(?:-[^-]|([^\s"\\=,;]*)(?:[\s=,;]|\\+[nrt])).*?: (executable file not found|no such file or directory|file name too long|not a directory)`),
		"exec: ${1}${2}" + Redacted + "${1}: ${3}",
	},
	{
		regexp.MustCompile("\\b(executable file|exec failed: open) `(?:-[^-]|([^\\s`=,;\\\\]*)(?:[\\s=,;]|\\\\+[nrt]))(?s:.*?)`( not found|: [A-Z])"),
		"${1} `${2}" + Redacted + "`${3}",
	},
	{regexp.MustCompile(`command timed out: \\*".*?" timed out after`), "command timed out after"},
	{regexp.MustCompile(`\bcommand '.*?' exited with`), "command " + Redacted + " exited with"},
	{regexp.MustCompile(`lifecycle hook \(.*?\) for Container`), "lifecycle hook " + Redacted + " for Container"},
	{regexp.MustCompile(`(\bcmd=|"cmd":)(?:"\[(?:[^"\\\n]|\\.)*"|\[(?:"(?:[^"\\\n]|\\.)*",?)+\])`), `${1}"` + Redacted + `"`},
	{regexp.MustCompile(`((?:probe failed: |\boutput="|failed - error: )Get \\*"[^"?\s]+\?)[^"\\\s]+`), "${1}" + Redacted},
}
