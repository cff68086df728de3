// Package manual reads the commands and manifests of the manual, so that tests do what its readers do.
package manual

import (
	"fmt"
	"os"
	"regexp"
	"strings"
)

var (
	codeBlock   = regexp.MustCompile(`(?m)(^    .*\n)+`)
	indentation = regexp.MustCompile(`(?m)^    `)
)

// Block returns the first block of code on a page that contains a text.
func Block(page, text string) (string, error) {
	content, err := os.ReadFile(page)
	if err != nil {
		return "", err
	}
	for _, block := range codeBlock.FindAllString(string(content), -1) {
		if strings.Contains(block, text) {
			return indentation.ReplaceAllString(block, ""), nil
		}
	}
	return "", fmt.Errorf("%s has no block of code with %q", page, text)
}

// Command returns the first command on a page that contains a text, without its comment.
func Command(page, text string) (string, error) {
	block, err := Block(page, text)
	for line := range strings.Lines(strings.ReplaceAll(block, "\\\n", "")) {
		if strings.Contains(line, text) {
			command, _, _ := strings.Cut(line, " # ")
			return strings.TrimSpace(command), nil
		}
	}
	return "", err
}
