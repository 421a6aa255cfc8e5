package bundlecmd

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/bundle"
	"ringo/api/keys"
	"ringo/ctl/cli"
	"ringo/ctl/localfile"
	"ringo/ctl/workstation"
	"ringo/internal/limits"
	"ringo/x86/microcode"
)

// inputs are the files that go into a bundle.
type inputs struct {
	folder string
	used   []string // the paths of the files that were read
}

// read reads a file by its name in ringo.yaml.
func (s *inputs) read(name string) ([]byte, error) {
	path := filepath.Join(s.folder, filepath.FromSlash(name))
	data, err := readBundleMember(path)
	if errors.Is(err, fs.ErrNotExist) {
		if other := localfile.Near(s.folder, name); other != "" {
			err = fmt.Errorf("%w; there is %q", err, other)
		}
	}
	s.used = append(s.used, path)
	return data, err
}

// checkOutput refuses to overwrite an input file.
func (s *inputs) checkOutput(output string) error {
	info, err := os.Stat(output)
	if err != nil {
		return nil
	}
	for _, path := range s.used {
		if used, err := os.Stat(path); err == nil && os.SameFile(info, used) {
			return fmt.Errorf("-o %s would write over a file that goes into the bundle; name another one", output)
		}
	}
	return nil
}

// noKeys is the folder's name for a bundle that shall have none.
const noKeys = "none"

// nodeKeys returns the function that adds a node's keys to its bundle; none if this PC has no keys.
func nodeKeys(cmd *cobra.Command, folder string) ([]func(*bundle.Bundle) (bundle.File, error), error) {
	if folder == noKeys {
		return nil, nil
	}
	cli.From(cmd).Folder = cmp.Or(folder, cli.From(cmd).Folder)
	dir, err := cli.KeyFolder(cmd)
	if err != nil {
		return nil, nil // no configuration folder, so no keys
	}
	f, err := keys.Open(dir)
	if errors.Is(err, keys.ErrNone) && cli.From(cmd).Folder == "" {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return []func(*bundle.Bundle) (bundle.File, error){func(b *bundle.Bundle) (bundle.File, error) {
		return workstation.NodeKeys(f, b.Node.Name)
	}}, nil
}

// microcodeFolders are the folders beside ringo.yaml that hold microcode updates.
var microcodeFolders = []string{strings.TrimSuffix(microcode.Folder, "/"), "kernel/x86/microcode"}

// microcode returns the functions that add these files to the bundle.
func (s *inputs) microcode() ([]func(*bundle.Bundle) (bundle.File, error), error) {
	var list []func(*bundle.Bundle) (bundle.File, error)
	var add func(name, from string, depth int) error
	visited := 0
	add = func(name, from string, depth int) error {
		visited++
		if visited > limits.MicrocodeFiles {
			return fmt.Errorf("%s: the microcode has more than %d files and folders", from, limits.MicrocodeFiles)
		}
		if !workstation.IsFolder(from) {
			list = append(list, func(*bundle.Bundle) (bundle.File, error) {
				s.used = append(s.used, from)
				data, err := readBundleMember(from)
				return bundle.File{Name: name, Data: data}, err
			})
			return nil
		}
		if depth == 0 {
			return fmt.Errorf("%s: too many folders in each other; microcode lies in intel-ucode and amd-ucode, or in none", from)
		}
		entries, err := os.ReadDir(from)
		for _, e := range entries {
			if err == nil && !besideMicrocode(e.Name()) {
				err = add(path.Join(name, e.Name()), filepath.Join(from, e.Name()), depth-1)
			}
		}
		return err
	}
	for _, name := range microcodeFolders {
		found := localfile.Near(s.folder, name)
		if found == "" {
			continue
		}
		from := filepath.Join(s.folder, filepath.FromSlash(found))
		if !workstation.IsFolder(from) { // all in one file
			name = path.Join(name, path.Base(name))
		}
		if err := add(name, from, 4); err != nil {
			return nil, err
		}
	}
	return list, nil
}

// besideMicrocode recognizes the text and signature files in distributions' microcode folders.
func besideMicrocode(name string) bool {
	upper := strings.ToUpper(name)
	return strings.HasPrefix(name, ".") || strings.HasPrefix(upper, "README") || strings.HasPrefix(upper, "LICENSE") || strings.HasSuffix(upper, ".ASC")
}

// checkMicrocode refuses a bundle with invalid microcode files.
func checkMicrocode(b *bundle.Bundle) error {
	var all error
	for _, f := range b.Files() {
		if !microcode.IsFile(f.Name) {
			continue
		}
		if err := microcode.Check(f.Data); err != nil {
			all = errors.Join(all, fmt.Errorf("%s: %w", f.Name, err))
		}
	}
	return all
}

// readBundleMember reads a file that goes into a bundle.
func readBundleMember(name string) ([]byte, error) {
	if info, err := os.Stat(name); err == nil && !info.Mode().IsRegular() {
		return limits.ReadFile(name, limits.BundleStream)
	}
	return limits.ReadFile(name, limits.BundleMember)
}
