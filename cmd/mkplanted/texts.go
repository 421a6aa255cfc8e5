package main

const registryPath = "ringo/internal/planted"

const registry = `package planted

import (
	"os"
	"sync/atomic"
)

type Seed struct {
	Panic    func()
	HasLocks bool
	Armed    atomic.Bool
}

var Seeds = map[string]*Seed{}

var (
	Uncleared  = os.Getenv("GOPLANTED") == "uncleared"
	SmallPages = os.Getenv("GOPLANTED") == "small-pages"
)
`

// seed is a file for the package with a name, an import path, and perhaps locks.
const seed = `package %s

import plantedRegistry "` + registryPath + `"

var plantedSeed plantedRegistry.Seed

func init() {
	plantedSeed.Panic, plantedSeed.HasLocks = plantedPanic, %[3]t
	plantedRegistry.Seeds[%[2]q] = &plantedSeed
}

func plantedPanic() { panic("planted in " + %[2]q + ".") }

func plantedUnderLock() {
	if plantedSeed.Armed.Load() && plantedSeed.Armed.Swap(false) {
		plantedPanic()
	}
}
`

const routes = `package server

import (
	"maps"
	"net/http"
	"slices"
	"time"

	"` + registryPath + `"
)

const plantedDelay = 100 * time.Millisecond

func plantedRoute(w http.ResponseWriter, r *http.Request) {
	if r.Method == http.MethodPost {
		time.AfterFunc(plantedDelay, planted.Seeds[r.URL.Query().Get("package")].Panic)
	}
	reply(w, http.StatusOK, slices.Sorted(maps.Keys(planted.Seeds)))
}

func plantedLocksRoute(w http.ResponseWriter, r *http.Request) {
	seed := planted.Seeds[r.URL.Query().Get("package")]
	switch r.Method {
	case http.MethodDelete:
		reply(w, http.StatusOK, seed.Armed.Swap(false))
		return
	case http.MethodPost:
		time.AfterFunc(plantedDelay, func() { seed.Armed.Store(true) })
	}
	all := slices.Sorted(maps.Keys(planted.Seeds))
	reply(w, http.StatusOK, slices.DeleteFunc(all, func(path string) bool { return !planted.Seeds[path].HasLocks }))
}
`

const frames = `package nucleus

import (
	"syscall"
	"unsafe"

	"` + registryPath + `"
	"ringo/memory"
)

func plantedAlloc(s memory.PageSize) (memory.HPA, error) {
	if !planted.Uncleared || s != memory.Page2M {
		return AllocContiguous(uint64(s))
	}
	p, _, _ := syscall.RawSyscall(callAllocBlock, uintptr(orderFor(uint64(s))), 0, 0)
	if p == 0 {
		return 0, memory.ErrNoFrames
	}
	clear(unsafe.Slice((*byte)(unsafe.Pointer(physPtr(phys(p)))), pageSize))
	return memory.HPA(p), nil
}
`

const pages = `package memory

import "` + registryPath + `"

func plantedLarge() bool { return !planted.SmallPages }
`

// added has the new files beside the seeds.
var added = map[string]string{
	"internal/planted/planted.go":       registry,
	"frontend/server/planted_routes.go": routes,
	"nucleus/planted_frames.go":         frames,
	"memory/planted_pages.go":           pages,
}

// edits call the added files, and let the node restart after any number of panics.
var edits = []struct{ file, old, new string }{
	{"frontend/server/routes.go", `r.mux.HandleFunc("/", noRoute)`,
		`r.mux.HandleFunc("/", noRoute); r.mux.HandleFunc("/v1/planted", plantedRoute); r.mux.HandleFunc("/v1/planted-locks", plantedLocksRoute)`},
	{"nucleus/host_go.go", "return AllocContiguous(uint64(s))", "return plantedAlloc(s)"},
	{"memory/space.go", "large: stage2.MaxPage() >= Page2M", "large: stage2.MaxPage() >= Page2M && plantedLarge()"},
	{"node/salvage.go", "maxPanics   = 2", "maxPanics   = 10_000"},
}
