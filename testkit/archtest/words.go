package archtest

import (
	"fmt"
	"io/fs"
	"regexp"
	"strings"
	"unicode"
)

// splitAbove has, by folder, the number of words above which a page has more than one topic.
// The manual as a whole has no limit: a long page is split, never compressed.
var splitAbove = map[string]int{"docs/operate/": 1500, "docs/internals/": 2500}

// generated matches a part of a page that ctl/manualtest writes.
var generated = regexp.MustCompile(`(?s)<!-- generated: .*?<!-- end -->`)

// LongPages returns the pages of the manual that should be split.
func LongPages(fsys fs.FS) []string {
	var wrong []string
	for _, page := range pages(fsys) {
		text, _ := fs.ReadFile(fsys, page) // a page that cannot be read has no words
		words := countProse(string(text))
		for folder, limit := range splitAbove {
			if strings.HasPrefix(page, folder) && words > limit {
				wrong = append(wrong, fmt.Sprintf("%s has %d words, more than %d; split it by topic", page, words, limit))
			}
		}
	}
	return wrong
}

// countProse counts the words of a page that a reader has to read. Generated tables, commands and their
// output are looked at rather than read, and the bars of tables and other punctuation are no words.
func countProse(page string) int {
	page = generated.ReplaceAllString(page, "")
	page = codeBlock.ReplaceAllString(page, "")
	words := 0
	for field := range strings.FieldsSeq(page) {
		if strings.ContainsFunc(field, func(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }) {
			words++
		}
	}
	return words
}
