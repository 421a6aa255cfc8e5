package configuration

import (
	"ringo/api/bundle"
	"ringo/config/settings"
	"ringo/config/strict"
	"ringo/control/cluster/peers"
)

// This file applies the checks of package strict to input from users. Restores and migrations are not subject to
// them.

// Strictly runs check with a Checker that allows the values already stored in b or in the cluster's HA VMs.
func Strictly(b *bundle.Bundle, cluster *peers.Cluster, check func(*strict.Checker) bundle.Problems) bundle.Problems {
	c := new(strict.Checker)
	if check(c) == nil {
		return nil
	}
	c.Allow(b)
	known, _ := cluster.HAVMs() // none outside a cluster
	for _, ha := range known {
		if v, err := b.ParseVM([]byte(ha.Definition)); err == nil {
			c.AllowVM(v)
		}
	}
	return check(c)
}

// checkNewValues refuses a ringo.yaml that adds a damaged key or certificate. It ignores other problems, which the
// editor reports.
func (s *Shared) checkNewValues(text []byte) error {
	next, err := s.Node.Config.Parse(text)
	if err != nil {
		return nil
	}
	return s.checkNewBundle(next)
}

func (s *Shared) checkNewBundle(next *bundle.Bundle) error {
	wrong := Strictly(s.Node.Config.Bundle(), s.Cluster, func(c *strict.Checker) bundle.Problems { return c.Check(next) })
	if wrong == nil {
		return nil
	}
	for _, p := range wrong {
		p.Line = settings.LineOf(next.Config(), p.Key)
	}
	return wrong
}
