package archtest

import (
	"fmt"
	"io/fs"
	"regexp"
	"strings"
	"unicode"
)

// manualBudget is the most hand-written words of all pages together.
const manualBudget = 80_000

// wordBudgets has the most words of a page, by the start of its path.
var wordBudgets = map[string]int{"docs/operate/": 1200, "docs/internals/": 2500, "docs/reference/benchmarks.md": 3000}

// generated matches a part of a page that ctl/manualtest writes.
var generated = regexp.MustCompile(`(?s)<!-- generated: .*?<!-- end -->`)

// CountWords returns the hand-written words of the manual, and the pages that exceed their budget. The bars of
// tables and other punctuation are no words.
func CountWords(fsys fs.FS) (total int, wrong []string) {
	for _, page := range pages(fsys) {
		text, _ := fs.ReadFile(fsys, page) // a page that cannot be read has no words
		words := 0
		for field := range strings.FieldsSeq(generated.ReplaceAllString(string(text), "")) {
			if strings.ContainsFunc(field, func(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }) {
				words++
			}
		}
		for prefix, budget := range wordBudgets {
			if strings.HasPrefix(page, prefix) && words > budget {
				wrong = append(wrong, fmt.Sprintf("%s has %d words; its budget is %d", page, words, budget))
			}
		}
		total += words
	}
	if total > manualBudget {
		wrong = append(wrong, fmt.Sprintf("the manual has %d hand-written words; its budget is %d", total, manualBudget))
	}
	return total, wrong
}
