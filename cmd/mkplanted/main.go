package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
)

const registryPath = "ringo/internal/planted"

const registry = `package planted

var Panics = map[string]func(){}
`

// seed is a file for the package with a name and an import path.
const seed = `package %s

import plantedRegistry "` + registryPath + `"

func init() { plantedRegistry.Panics[%[2]q] = plantedPanic }

func plantedPanic() { panic("planted in " + %[2]q + ".") }
`

const route = `package server

import (
	"maps"
	"net/http"
	"slices"
	"time"

	"` + registryPath + `"
)

func plantedRoute(w http.ResponseWriter, r *http.Request) {
	if r.Method == http.MethodPost {
		time.AfterFunc(100*time.Millisecond, planted.Panics[r.URL.Query().Get("package")])
	}
	reply(w, http.StatusOK, slices.Sorted(maps.Keys(planted.Panics)))
}
`

// edits add the route, and let the node restart after any number of panics.
var edits = []struct{ file, old, new string }{
	{"frontend/server/routes.go", `r.mux.HandleFunc("/", noRoute)`, `r.mux.HandleFunc("/", noRoute); r.mux.HandleFunc("/v1/planted", plantedRoute)`},
	{"node/salvage.go", "maxPanics   = 2", "maxPanics   = 10_000"},
}

func main() {
	folder := flag.String("o", "", "the folder for overlay.json and its files")
	flag.Parse()
	files, err := plant(flag.Arg(0))
	if err == nil {
		err = writeOverlay(*folder, files)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "mkplanted:", err)
		os.Exit(1)
	}
}

// plant returns the text of each file that is new or changed, by its path from the module's root.
func plant(program string) (map[string]string, error) {
	list := exec.Command("go", "list", "-deps", "-f", "{{.Name}} {{.ImportPath}}", program)
	list.Stderr = os.Stderr
	out, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w", err)
	}
	files := map[string]string{"internal/planted/planted.go": registry, "frontend/server/planted_route.go": route}
	for line := range strings.Lines(string(out)) {
		name, path, _ := strings.Cut(strings.TrimSpace(line), " ")
		if folder, ours := strings.CutPrefix(path, "ringo/"); ours {
			files[folder+"/planted.go"] = fmt.Sprintf(seed, name, path)
		}
	}
	for _, e := range edits {
		text, err := os.ReadFile(e.file)
		if err != nil {
			return nil, err
		}
		if strings.Count(string(text), e.old) != 1 {
			return nil, fmt.Errorf("%s does not have %q once", e.file, e.old)
		}
		files[e.file] = strings.Replace(string(text), e.old, e.new, 1)
	}
	return files, nil
}

func writeOverlay(folder string, files map[string]string) error {
	if err := os.MkdirAll(folder, 0o755); err != nil {
		return err
	}
	replace := map[string]string{}
	for path, text := range files {
		replace[path] = filepath.Join(folder, strconv.Itoa(len(replace))+".txt") // as .go they would be a package
		if err := os.WriteFile(replace[path], []byte(text), 0o644); err != nil {
			return err
		}
	}
	text, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(folder, "overlay.json"), text, 0o644)
}
