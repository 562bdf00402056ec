package pages

import (
	"fmt"
	"os"
	"regexp"
	"strings"
)

// Block is a code block of a page.
type Block struct {
	// Page is the path of the file, and Line the line of the opening fence.
	Page string
	Line int
	// Language is the language of the fence, or empty.
	Language string
	// Test is the test that runs the block, and Name the name by which it finds the block. Both are
	// empty if no test runs it.
	Test, Name string
	// NotRun is the reason why no test runs it.
	NotRun string
	// Text is the content, with a newline at the end.
	Text string
}

// At returns the position of the block as FILE:LINE.
func (b Block) At() string { return fmt.Sprintf("%s:%d", b.Page, b.Line) }

var (
	fence  = regexp.MustCompile("^(\\s*)(```+)\\s*(\\S*)\\s*$")
	tested = regexp.MustCompile(`^\s*<!-- test: (Test\w+) (\S+) -->\s*$`)
	notRun = regexp.MustCompile(`^\s*<!-- not run: (\S.*\S) -->\s*$`)
)

// Read returns the code blocks of a page. A missing closing fence is an error.
func Read(file string) ([]Block, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("read page: %w", err)
	}
	blocks, err := Parse(string(text))
	for i := range blocks {
		blocks[i].Page = file
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return blocks, nil
}

// Parse returns the code blocks of a text.
func Parse(text string) ([]Block, error) {
	var blocks []Block
	open := "" // the opening fence, inside a block
	above, number := "", 0
	for line := range strings.Lines(text) {
		number++
		line = strings.TrimRight(line, "\n")
		m := fence.FindStringSubmatch(line)
		switch {
		case open != "" && m != nil && m[2] == open && m[3] == "":
			open = ""
		case open != "":
			blocks[len(blocks)-1].Text += line + "\n"
		case m != nil:
			open = m[2]
			blocks = append(blocks, block(above, m[3], number))
		}
		above = line
	}
	if open != "" {
		return nil, fmt.Errorf("the code block in line %d has no closing fence", blocks[len(blocks)-1].Line)
	}
	return blocks, nil
}

func block(above, language string, line int) Block {
	b := Block{Line: line, Language: language}
	if m := tested.FindStringSubmatch(above); m != nil {
		b.Test, b.Name = m[1], m[2]
	}
	if m := notRun.FindStringSubmatch(above); m != nil {
		b.NotRun = m[1]
	}
	return b
}

// Find returns the block of this name.
func Find(blocks []Block, name string) (Block, error) {
	for _, b := range blocks {
		if b.Name == name {
			return b, nil
		}
	}
	return Block{}, fmt.Errorf("no code block has the name %q", name)
}
