package main

import (
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
)

// completeTime is how long a shell waits for names from a node.
const completeTime = 2 * time.Second

// complete returns the names for a first argument. Without them the shell completes
// nothing.
func (r *remote) complete(names func() ([]string, error)) cobra.CompletionFunc {
	return func(_ *cobra.Command, args []string, begun string) ([]cobra.Completion, cobra.ShellCompDirective) {
		var fit []string
		if len(args) == 0 {
			all, err := names()
			if err != nil {
				return nil, cobra.ShellCompDirectiveNoFileComp
			}
			for _, n := range all {
				if strings.HasPrefix(n, begun) {
					fit = append(fit, n)
				}
			}
		}
		return fit, cobra.ShellCompDirectiveNoFileComp
	}
}

// namesAt asks the node for a list and takes the names in it.
func namesAt[API, T any](r *remote, api func(*client.Client) API, list func(API, context.Context) ([]T, error), name func(T) string) func() ([]string, error) {
	return func() (names []string, err error) {
		c, err := r.connect()
		if err != nil {
			return nil, err
		}
		ctx, cancel := context.WithTimeout(context.Background(), completeTime)
		defer cancel()
		all, err := list(api(c), ctx)
		for _, x := range all {
			names = append(names, name(x))
		}
		return names, err
	}
}

func (r *remote) vmNames() cobra.CompletionFunc {
	return r.complete(namesAt(r, (*client.Client).VMs, client.VMs.List, func(v v1.VM) string { return v.Name }))
}

func (r *remote) volumeNames() cobra.CompletionFunc {
	return r.complete(namesAt(r, (*client.Client).Volumes, client.Volumes.List, func(v v1.Volume) string { return v.Name }))
}

func (r *remote) poolNames() cobra.CompletionFunc {
	return r.complete(namesAt(r, (*client.Client).Volumes, client.Volumes.Pools, func(p v1.Pool) string { return p.Name }))
}
