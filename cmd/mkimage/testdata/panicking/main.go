package main

import (
	"fmt"
	"net/http"
	"os"
	"runtime"
	"sync"
	"time"

	"ringo/internal/panics"
)

var faults = map[string]func(){
	"panic":   func() { panic("planted") },
	"nil":     func() { *nothing = 1 },
	"mutex":   func() { new(sync.Mutex).Unlock() },
	"rwmutex": func() { new(sync.RWMutex).RUnlock() },
	"map":     writeWhileReading,
	"twice":   panicInDeferred,
	"goexit":  panicInGoexit,
}

var nothing *int

func panicInDeferred() {
	defer func() { panic("planted") }()
	panic("planted")
}

func panicInGoexit() {
	defer func() { panic("planted") }()
	runtime.Goexit()
}

// writeWhileReading fails in the calling goroutine, since only readers check for writers here.
func writeWhileReading() {
	shared := map[int]int{0: 0}
	go func() {
		for {
			shared[0]++
		}
	}()
	for shared[0] >= 0 {
	}
}

func main() {
	runtime.GOMAXPROCS(2)
	reported := make(chan *panics.Panic)
	panics.Handle(func(p *panics.Panic) { reported <- p })
	fault, deferred := faults[os.Args[1]], 0
	time.AfterFunc(0, func() {
		defer func() { deferred++ }()
		if len(os.Args) > 2 {
			http.HandlerFunc(func(http.ResponseWriter, *http.Request) { fault() }).ServeHTTP(nil, nil)
		}
		fault()
	})
	p := <-reported
	time.Sleep(10 * time.Millisecond) // in which the goroutine ends
	runtime.GC()
	fmt.Printf("survived %v in %s, with %d deferred call\n", p.Value, p.Place, deferred)
}
