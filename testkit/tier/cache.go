package tier

import (
	"io/fs"
	"os"
	"path/filepath"
)

// DependsOn makes Go's test cache repeat a test when one of these files or folders changes. "make test" relies on
// that cache, which sees the files that a test reads itself, but not those that its child processes read.
// So a test calls DependsOn if it runs a script of the project, or has the go command build other packages.
func DependsOn(t Failer, paths ...string) {
	t.Helper()
	// The cache records each file that is passed to Stat, and each folder that is listed, with the sizes and
	// times of its entries.
	visit := func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() && (d.Name() == "build" || d.Name() == ".git") {
			return fs.SkipDir
		}
		return err
	}
	for _, path := range paths {
		_, err := os.Stat(path)
		if err == nil {
			err = filepath.WalkDir(path, visit)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}
