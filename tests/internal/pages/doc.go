// Package pages reads the code blocks of documentation pages. A comment above each block names the
// test that runs it, or why none does.
//
//	<!-- test: TestSnapshots same -->     TestSnapshots runs this block, which is called "same"
//	<!-- not run: why no test does -->
//
// tests/rules checks the comments.
package pages
