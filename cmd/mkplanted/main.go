package main

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

func main() {
	folder := flag.String("o", "", "the folder for overlay.json and its files")
	flag.Parse()
	files, err := plant(flag.Arg(0))
	if err == nil {
		err = files.write(*folder)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "mkplanted:", err)
		os.Exit(1)
	}
}

// overlay has the text of each file that is new or changed, by its path from the module's root.
type overlay map[string]string

func plant(program string) (overlay, error) {
	list := exec.Command("go", "list", "-deps", "-f", `{{.Name}} {{.ImportPath}} {{join .GoFiles " "}}`, program)
	list.Stderr = os.Stderr
	out, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w", err)
	}
	files := overlay(maps.Clone(added))
	for line := range strings.Lines(string(out)) {
		fields := strings.Fields(line)
		if err := files.sow(fields[0], fields[1], fields[2:]); err != nil {
			return nil, err
		}
	}
	for _, e := range edits {
		if err := files.edit(e.file, e.old, e.new); err != nil {
			return nil, err
		}
	}
	return files, nil
}

// sow plants the panics of one package, if that is Ringo's.
func (files overlay) sow(name, path string, sources []string) error {
	folder, ours := strings.CutPrefix(path, "ringo/")
	if !ours {
		return nil
	}
	hasLocks := false
	for _, source := range sources {
		source = folder + "/" + source
		text, err := os.ReadFile(source)
		if err != nil {
			return err
		}
		planted, err := plantUnderLocks(source, text)
		if err != nil {
			return err
		}
		if !bytes.Equal(planted, text) {
			files[source] = string(planted)
			hasLocks = true
		}
	}
	files[folder+"/planted.go"] = fmt.Sprintf(seed, name, path, hasLocks)
	return nil
}

func (files overlay) edit(file, old, new string) error {
	text, changed := files[file]
	if !changed {
		original, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		text = string(original)
	}
	if strings.Count(text, old) != 1 {
		return fmt.Errorf("%s does not have %q once", file, old)
	}
	files[file] = strings.Replace(text, old, new, 1)
	return nil
}

func (files overlay) write(folder string) error {
	if err := os.MkdirAll(folder, 0o755); err != nil {
		return err
	}
	replace := map[string]string{}
	for i, path := range slices.Sorted(maps.Keys(files)) {
		replace[path] = filepath.Join(folder, strconv.Itoa(i)+".txt") // as .go they would be a package
		if err := os.WriteFile(replace[path], []byte(files[path]), 0o644); err != nil {
			return err
		}
	}
	text, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(folder, "overlay.json"), text, 0o644)
}
