package control

import (
	"ringo/api/bundle"
	"ringo/cluster/agent"
	"ringo/config/settings"
	"ringo/config/strict"
	"ringo/control/fault"
)

// This file applies package strict to what users give the node. Restores and migrations do not pass here.

// strictly runs a check that allows the values which the node or its cluster has already.
func (e *env) strictly(check func(*strict.Checker) bundle.Problems) bundle.Problems {
	c, b := new(strict.Checker), e.node.Config.Bundle()
	if check(c) == nil {
		return nil
	}
	c.Allow(b)
	var definitions []string
	if e.member != nil {
		_ = e.member.View(func(v agent.View) { // it fails outside a cluster
			if v.State != nil {
				for _, ha := range v.VMs {
					definitions = append(definitions, ha.Definition)
				}
			}
		})
	}
	for _, text := range definitions {
		if v, err := b.ParseVM([]byte(text)); err == nil {
			c.AllowVM(v)
		}
	}
	return check(c)
}

// checkNewValues refuses a ringo.yaml with a new damaged key or certificate. It leaves other problems to the editor.
func (e *env) checkNewValues(text []byte) error {
	b := e.node.Config.Bundle()
	if b == nil {
		return nil
	}
	next, err := b.With(text)
	if err != nil {
		return nil
	}
	return e.checkNewBundle(next)
}

func (e *env) checkNewBundle(next *bundle.Bundle) error {
	wrong := e.strictly(func(c *strict.Checker) bundle.Problems { return c.Check(next) })
	if wrong == nil {
		return nil
	}
	for _, p := range wrong {
		p.Line = settings.LineOf(next.Config(), p.Key)
	}
	return wrong
}

// checkNewVM is checkNewValues for the definition of one VM.
func (e *env) checkNewVM(d *draft) error {
	wrong := e.strictly(func(c *strict.Checker) bundle.Problems { return c.CheckVM(d.vm) })
	if wrong == nil {
		return nil
	}
	for _, p := range wrong {
		p.Line = settings.LineOf(d.Source, d.Prefix+p.Key)
	}
	return fault.InText(wrong)
}
