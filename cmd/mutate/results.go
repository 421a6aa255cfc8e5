package main

import (
	"bytes"
	"encoding/json"
	"os"
	"time"
)

// trace is the run of a test without a mutant.
type trace struct {
	Passed   bool          `json:"passed"`
	Took     time.Duration `json:"took"`
	Reached  []int         `json:"reached"` // the mutants that would have changed a condition
	Subtests []string      `json:"subtests,omitempty"`
}

// verdict is what is known of a mutant.
type verdict struct {
	Killer string   `json:"killer,omitempty"` // the name of the test that has failed
	Passed []string `json:"passed,omitempty"` // the keys of those that have not
}

// record is a line of the results' file. The last one of a key counts.
type record struct {
	Key     string  `json:"key"`
	Trace   trace   `json:"trace,omitzero"`
	Verdict verdict `json:"verdict,omitzero"`
}

// results records the verdicts of this run and of all earlier ones.
type results struct {
	file    *os.File
	records map[string]record
}

func openResults(name string) (*results, error) {
	file, err := os.OpenFile(name, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return nil, err
	}
	text, err := os.ReadFile(name)
	r := &results{file: file, records: map[string]record{}}
	for line := range bytes.Lines(text) {
		var x record
		if json.Unmarshal(line, &x) == nil { // an interruption may have cut it short
			r.records[x.Key] = x
		}
	}
	return r, err
}

func (r *results) add(x record) error {
	r.records[x.Key] = x
	text, err := json.Marshal(x)
	if err == nil {
		_, err = r.file.Write(append([]byte("\n"), text...))
	}
	return err
}
