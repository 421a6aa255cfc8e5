package member

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"ringo/api/errcode"
	"ringo/cluster/agent"
	"ringo/cluster/agent/heartbeat"
	"ringo/cluster/core"
	"ringo/cluster/core/state"
)

// ErrSite says that a site cannot be preferred.
var ErrSite = errcode.Conflict.New("cannot prefer the site", "")

// maxSiteRoundTrip is the round trip between sites above which a node's health warns.
const maxSiteRoundTrip = 5 * time.Millisecond

// PreferSite names the site that has the leader; "" names none.
func (m *Member) PreferSite(ctx context.Context, site string) error {
	if err := m.checkSite(site); err != nil {
		return err
	}
	return m.changePolicy(ctx, func(p *state.Policy) { p.PreferredSite = site })
}

func (m *Member) changePolicy(ctx context.Context, change func(*state.Policy)) error {
	p, err := m.policy()
	if err != nil {
		return err
	}
	change(&p)
	return m.propose(ctx, state.Change{Policy: &p})
}

// checkSite checks that a site has a node, and that all members would keep a preference for it.
func (m *Member) checkSite(site string) error {
	if site == "" {
		return nil
	}
	refusal, err := Read(m, func(v agent.View) error { return refuseSite(v.State, site) })
	if errors.Is(err, agent.ErrNoState) {
		return ErrNoAnswer
	}
	return cmp.Or(err, refusal)
}

func refuseSite(s *state.State, site string) error {
	if old := s.Lacking(state.FeatureSites); len(old) > 0 {
		return fmt.Errorf("%w %q: these members are starting, or run a version without sites: %s", ErrSite, site, strings.Join(old, ", "))
	}
	if !s.HasSite(site) {
		return fmt.Errorf("%w %q: no node has it as node.site in its ringo.yaml", ErrSite, site)
	}
	return nil
}

// siteProblems lists what is wrong with the cluster's sites, as the node self with these links sees it.
func siteProblems(v agent.View, self string, links []Link) (all []string) {
	if v.Members[self] == nil || v.Sites() == nil {
		return nil
	}
	if site := core.CriticalSite(v.State, v.Voters); site != "" {
		all = append(all, fmt.Sprintf("if site %s is lost, the cluster loses quorum: run a witness in a third site", site))
	}
	fastest := map[string]time.Duration{}
	for _, l := range links {
		peer := v.Members[l.Peer]
		if l.State != heartbeat.Up || peer == nil || peer.Witness || peer.Site == v.Members[self].Site {
			continue
		}
		if known, ok := fastest[peer.Site]; !ok || l.RoundTrip < known {
			fastest[peer.Site] = l.RoundTrip
		}
	}
	for _, site := range slices.Sorted(maps.Keys(fastest)) {
		if fastest[site] > maxSiteRoundTrip {
			all = append(all, fmt.Sprintf("the round trip to site %s takes more than %v", site, maxSiteRoundTrip))
		}
	}
	return all
}
