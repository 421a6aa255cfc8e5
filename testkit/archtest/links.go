package archtest

import (
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
)

var (
	codeBlock  = regexp.MustCompile("(?s)```.*?```")
	heading    = regexp.MustCompile(`(?m)^#+ (.*)$`)
	link       = regexp.MustCompile(`\]\(([^):\s]+)\)`)
	notInSlug  = regexp.MustCompile(`[^\w\- ]`)
	docsInCode = regexp.MustCompile(`\bdocs/[\w/-]+\.md`)
)

// pages lists the manual: the Markdown files at the top and in docs/.
func pages(fsys fs.FS) (all []string) {
	for _, pattern := range []string{"*.md", "docs/*/*.md", "docs/*/*/*.md"} {
		some, _ := fs.Glob(fsys, pattern) // the patterns are valid
		all = append(all, some...)
	}
	return all
}

// BrokenLinks returns the links of the manual whose file or heading does not exist, and
// the pages that source files name and that do not exist.
func (t Tree) BrokenLinks(fsys fs.FS) (wrong []string) {
	for _, page := range pages(fsys) {
		for _, m := range link.FindAllStringSubmatch(prose(fsys, page), -1) {
			file, anchor, _ := strings.Cut(m[1], "#")
			target := page
			if file != "" {
				target = path.Join(path.Dir(page), file)
			}
			if _, err := fs.Stat(fsys, target); err != nil || anchor != "" && !hasHeading(prose(fsys, target), anchor) {
				wrong = append(wrong, fmt.Sprintf("%s links to %s", page, m[1]))
			}
		}
	}
	for name, text := range t {
		for _, page := range docsInCode.FindAll(text, -1) {
			if _, err := fs.Stat(fsys, string(page)); err != nil && !within(name, "testkit/archtest") {
				wrong = append(wrong, fmt.Sprintf("%s names %s", name, page))
			}
		}
	}
	return wrong
}

// prose is a page without its code blocks.
func prose(fsys fs.FS, page string) string {
	text, _ := fs.ReadFile(fsys, page) // a page that cannot be read has no headings
	return codeBlock.ReplaceAllString(string(text), "")
}

// hasHeading compares as GitHub makes anchors.
func hasHeading(text, anchor string) bool {
	return slices.ContainsFunc(heading.FindAllStringSubmatch(text, -1), func(m []string) bool {
		return strings.ReplaceAll(notInSlug.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-") == anchor
	})
}
