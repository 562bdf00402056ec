package printable

import "regexp"

// RedactCommands returns a text without the commands of pods, and without the arguments of their probes and hooks.
func RedactCommands(text string) string { return replace(text, commandPatterns) }

// commandPatterns match where the kubelet and the runtime repeat the commands, probes and hooks of a pod, which
// often contain passwords. A log escapes the quotes in these messages once or more.
var commandPatterns = []pattern{
	// By mistake, the name of a program can be an option or a whole command line.
	{
		regexp.MustCompile(`\bexec: (\\*")(?:-[^-]|([^\s"\\=,;]*)(?:[\s=,;]|\\+[nrt])).*?: (executable file not found|no such file or directory|file name too long|not a directory)`),
		"exec: ${1}${2}" + Redacted + "${1}: ${3}",
	},
	{
		regexp.MustCompile("\\b(executable file|exec failed: open|cannot open|the path) `(?:-[^-]|([^\\s`=,;\\\\]*)(?:[\\s=,;]|\\\\+[nrt]))(?s:.*?)`( not found| is not| exists|: [A-Z])"),
		"${1} `${2}" + Redacted + "`${3}",
	},
	{regexp.MustCompile(`command timed out: \\*".*?" timed out after`), "command timed out after"},
	{regexp.MustCompile(`\bcommand '.*?' exited with`), "command " + Redacted + " exited with"},
	{regexp.MustCompile(`lifecycle hook \(.*?\) for Container`), "lifecycle hook " + Redacted + " for Container"},
	{
		regexp.MustCompile(`(\b(?:cmd|execCommand|headers)=|"(?:cmd|execCommand|headers)":)(?:"\[(?:[^"\\\n]|\\.)*"|\[(?:"(?:[^"\\\n]|\\.)*",?)+\]|\[[^\s"]+\])`),
		`${1}"` + Redacted + `"`,
	},
	{regexp.MustCompile(`((?:probe failed: |failed - error: |\b(?:output|error)(?:=|":)")Get \\*"[^"?\s]+\?)(?:[^"\\\s]|\\u0026)+`), "${1}" + Redacted},
	// These are at the level debug.
	{regexp.MustCompile(`(?s)\b(Exec(?:Sync)? for \S+ with command )\[.*\]( and timeout|, tty)`), "${1}" + Redacted + "${2}"},
	{regexp.MustCompile(`(HTTP lifecycle hook for .*\bpath(?:=|":)"[^"?]*\?|\b(?:Probe [a-z ]+|body truncation) for [^"?\s]+\?)(?:[^"\\\s]|\\u0026)+`), "${1}" + Redacted},
	{regexp.MustCompile(`( with request headers )map\[.*?\](, response body)`), "${1}" + Redacted + "${2}"},
}
