package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"ringo/api/client"
	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/ctl/workstation"
)

const (
	// reachTime is how long a node may take to say what it knows of the users, and spreadTime how long
	// to take a change and pass it on.
	reachTime  = 5 * time.Second
	spreadTime = 20 * time.Second
)

// userSync keeps the users of the key folder and those of the nodes that this PC knows the same.
type userSync struct {
	folder   *keys.Folder
	nodes    map[string]*client.Client // that have answered so far
	warnings []string
}

// newUserSync prepares the exchange with all contexts, and with the node of --node NAME=ADDRESS.
func (r *remote) newUserSync(f *keys.Folder) (*userSync, error) {
	contexts, err := workstation.ReadContexts(f.Path)
	if err != nil {
		return nil, err
	}
	addresses := map[string]string{}
	maps.Copy(addresses, contexts.Nodes)
	if name, address, ok := strings.Cut(r.node, "="); ok {
		addresses[name] = address
	}
	s := &userSync{folder: f, nodes: map[string]*client.Client{}}
	for name, address := range addresses {
		s.nodes[name] = client.New(client.Config{Address: address, Node: name, Authority: f.Authority(), Rotated: &keys.Credentials{Trust: f.Trust()}, Token: f.SystemToken()})
	}
	return s, nil
}

func (s *userSync) close() {
	for _, c := range s.nodes {
		c.Close()
	}
}

// pull merges into the folder what was changed on the nodes. Those that fail are not asked again.
func (s *userSync) pull(ctx context.Context) error {
	names := slices.Sorted(maps.Keys(s.nodes))
	answers, errs := make([]keys.Exchange, len(names)), make([]error, len(names))
	ctx, cancel := context.WithTimeout(ctx, reachTime)
	defer cancel()
	var all sync.WaitGroup
	for i, name := range names {
		all.Go(func() { answers[i], errs[i] = s.nodes[name].Access().Exchange(ctx, keys.Directory{}) })
	}
	all.Wait()
	for i, name := range names {
		if errs[i] != nil {
			s.lose(name, errs[i])
		} else if err := s.folder.Merge(answers[i].Changes); err != nil {
			return err
		}
	}
	return nil
}

// push gives the folder's users to one node after the other. The first of a cluster tells the rest.
func (s *userSync) push(ctx context.Context) {
	for _, name := range slices.Sorted(maps.Keys(s.nodes)) {
		ctx, cancel := context.WithTimeout(ctx, spreadTime)
		answer, err := s.nodes[name].Access().Exchange(ctx, s.folder.Changes())
		cancel()
		if s.warnings = append(s.warnings, answer.Warnings...); err != nil {
			s.lose(name, err)
		}
	}
}

func (s *userSync) lose(name string, err error) {
	s.nodes[name].Close()
	delete(s.nodes, name)
	if _, refused := errors.AsType[*v1.Error](err); refused {
		s.warnings = append(s.warnings, keys.Refusal(name))
		return
	}
	s.warnings = append(s.warnings, fmt.Sprintf("node %s does not answer; it learns of changes from its cluster, by ringoctl user sync, or by a new bundle: %v", name, err))
}
