package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"ringo/api/client"
	"ringo/api/v1"
)

// explain rewrites the problems in a node's error, so that each begins with the user's own file or
// flag. Other errors stay.
func explain(err error, where func(v1.Problem) string) error {
	e, ok := errors.AsType[*v1.Error](err)
	if !ok || e.Problems == nil {
		return err
	}
	return &v1.Error{Status: e.Status, Found: listProblems(*e.Problems, where)}
}

func listProblems(all []v1.Problem, where func(v1.Problem) string) string {
	var lines []string
	for _, p := range all {
		lines = append(lines, oneLine(strings.TrimPrefix(where(p)+": "+p.Message, ": ")))
	}
	return strings.Join(lines, "\n")
}

// inFile names a problem as compilers do.
func inFile(name string) func(v1.Problem) string {
	return func(p v1.Problem) string {
		at := name
		if p.Line > 0 {
			at = fmt.Sprintf("%s:%d", name, p.Line)
		}
		return strings.TrimSuffix(at+": "+p.Field, ": ")
	}
}

// lacksRoute reports whether a node is too old for a request.
func lacksRoute(err error) bool {
	e, ok := errors.AsType[*v1.Error](err)
	return ok && e.Status == http.StatusNotFound && strings.HasPrefix(e.Found, "there is nothing at this path")
}

// needsUpdate explains that. Other errors stay.
func needsUpdate(err error) error {
	if lacksRoute(err) {
		return errors.New("the node runs an earlier version of Ringo, which cannot do this; update it, or use vm create -f, vm edit and vm delete")
	}
	return err
}

// explainVersion says so if a node has refused a request that its version does not know.
func explainVersion(err error) error {
	e, ok := errors.AsType[*v1.Error](err)
	unknown := ok && e.Status == http.StatusUnprocessableEntity &&
		(strings.Contains(e.Found, "; unexpected property (body.") || strings.Contains(e.Found, "; unknown query parameter ("))
	switch {
	case lacksRoute(err):
		return errors.New(strings.Replace(err.Error(), e.Error(), "the node runs an earlier version of Ringo, which cannot do this; update it", 1))
	case unknown:
		return fmt.Errorf("the node runs an earlier version of Ringo, which lacks one of these options; update it, or leave that out: %s", oneLine(e.Found))
	}
	return err
}

// awaitEnd waits for a task that has failed or was canceled, also after Ctrl-C.
func awaitEnd(ctx context.Context, c *client.Client, task string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), undoTime)
	defer cancel()
	_ = c.Wait(ctx, task, nil) // the caller has its error
}
