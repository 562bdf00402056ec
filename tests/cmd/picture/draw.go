package main

import (
	"fmt"
	"html"
	"strings"
)

// Sizes of the picture, in pixels.
const (
	margin     = 20
	lineHeight = 19
	charWidth  = 8.1
)

// draw returns an SVG image of a terminal that shows a transcript.
func draw(transcript string) string {
	var lines []string
	for line := range strings.Lines(transcript) {
		lines = append(lines, wrap(strings.TrimRight(line, " \n"))...)
	}
	columns := 0
	for _, l := range lines {
		columns = max(columns, len([]rune(l)))
	}
	width, height := int(float64(columns)*charWidth)+2*margin, len(lines)*lineHeight+2*margin
	var b strings.Builder
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" width="%d" height="%d">
<rect width="100%%" height="100%%" rx="8" fill="#1b1f24"/>
<g font-family="ui-monospace, 'DejaVu Sans Mono', Menlo, Consolas, monospace" font-size="13.5">
`, width, height, width, height)
	for i, l := range lines {
		if l == "" {
			continue
		}
		color := "#d5dbe1"
		if strings.HasPrefix(l, prompt) {
			color = "#7ee787"
		}
		y := margin + (i+1)*lineHeight - 5
		length := int(float64(len([]rune(l))) * charWidth)
		fmt.Fprintf(&b, `<text x="%d" y="%d" textLength="%d" fill="%s" xml:space="preserve">%s</text>`+"\n",
			margin, y, length, color, html.EscapeString(l))
	}
	return b.String() + "</g>\n</svg>\n"
}

// maxColumns keeps the text readable at the width of a README.
const maxColumns = 110

// wrap breaks a long line between words. In a table, the rest continues below the last column.
func wrap(line string) []string {
	indent := 2
	if gap := strings.LastIndex(line[:min(len(line), maxColumns/2)], "  "); gap >= 0 {
		indent = gap + 2
	}
	var lines []string
	for len(line) > maxColumns {
		end := strings.LastIndex(line[:maxColumns+1], " ")
		if end <= indent {
			break // one word fills the line
		}
		lines = append(lines, line[:end])
		line = strings.Repeat(" ", indent) + line[end+1:]
	}
	return append(lines, line)
}
