package grub

import (
	"path"
	"slices"
	"strings"
)

// Escapes for path.Match, of text in quotes and outside.
var (
	escapeQuoted = strings.NewReplacer(`\`, `\\`, `[`, `\[`, `*`, `\*`, `?`, `\?`)
	escapeBare   = strings.NewReplacer(`\`, `\\`, `[`, `\[`)
)

// glob returns the paths, sorted, that a word with * or ? matches. Wildcards in the name of
// a device match nothing.
func (m *machine) glob(w word) ([]string, error) {
	wild := func(p piece) bool { return !p.quoted && strings.ContainsAny(p.text, "*?") }
	if !m.wildcards || !slices.ContainsFunc(w, wild) {
		return nil, nil
	}
	text := w.text()
	start := strings.LastIndexByte(text[:strings.IndexAny(text, "*?")], '/')
	if start < 0 || text[0] != '/' && text[0] != '(' {
		return nil, nil
	}
	var pattern strings.Builder
	for _, p := range w {
		if p.quoted {
			pattern.WriteString(escapeQuoted.Replace(p.text))
		} else {
			pattern.WriteString(escapeBare.Replace(p.text))
		}
	}
	paths, literal := []string{text[:start]}, strings.Count(text[:start], "/")+1
	for element := range strings.SplitSeq(pattern.String(), "/") {
		literal--
		if literal >= 0 || element == "" {
			continue
		}
		var err error
		if paths, err = m.matchIn(paths, element); len(paths) == 0 {
			return nil, err
		}
	}
	return paths, nil
}

// matchIn returns the paths of what matches a pattern in some folders.
func (m *machine) matchIn(folders []string, pattern string) (paths []string, err error) {
	for _, folder := range folders {
		if err := m.take(1, len(folder)); err != nil {
			return nil, err
		}
		r := m.ref(folder + "/")
		if r.Volume == nil {
			continue
		}
		names, _ := r.Volume.List(r.Path) // what is no folder has no matches
		slices.Sort(names)
		for _, name := range names {
			if err := m.take(0, len(folder)+len(name)+len(pattern)+made); err != nil {
				return nil, err
			}
			if ok, _ := path.Match(pattern, name); ok {
				paths = append(paths, folder+"/"+name)
			}
		}
	}
	return paths, nil
}
