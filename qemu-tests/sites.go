package qemutests

import (
	"time"

	"ringo/network/qemunet"
)

// SiteRoundTrip is the time to another of Case.Sites and back.
const SiteRoundTrip = 20 * time.Millisecond

// site returns the site of node or array i, counted from 0. It returns "" if
// the test case has no sites.
func (s *Case) site(i int) string {
	if i < len(s.Sites) {
		return s.Sites[i]
	}
	return ""
}

// lanSites describes the sites to the LAN.
func (s *Case) lanSites(cut bool) qemunet.Sites {
	sites := qemunet.Sites{Delay: SiteRoundTrip / 2, Cut: cut}
	copy(sites.Of[:], s.Sites)
	return sites
}

// siteKey is the last key of a SAN in ringo.yaml, if it has a site.
func siteKey(site string) string {
	if site == "" {
		return ""
	}
	return ", site: " + site
}

// CutSites cuts the link between the sites, or makes it whole: for the nodes' LAN, and for their cables to
// the arrays of other sites.
func CutSites(nodes []*Managed, cut bool) {
	for _, n := range nodes {
		n.LAN.SetSites(n.Machine.lanSites(cut))
		for _, a := range n.Arrays {
			for _, c := range a.cables[n.Number] {
				c.SetCut(cut && a.site != n.Machine.site(n.Number))
			}
		}
	}
}
