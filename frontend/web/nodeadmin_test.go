package web_test

import (
	"strings"
	"testing"

	"ringo/frontend/server/servertest"
	"ringo/testkit/acmetest"
	"ringo/testkit/tier"
)

func TestStoredLogIsPaged(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := servertest.New(t, withPage(t))
	s.Node.Log.Warnf("the first line")
	for i := range 80 {
		s.Node.Log.Infof("line %d %s", i, strings.Repeat("x ", 2000))
	}
	p := logIn(t, s)
	goTo(p, "Log")
	p.See("no usable node.state")
	p.Choose("Boot", "This boot")
	p.Wait(`!document.body.textContent.includes("the first line")`)
	p.Click("Load earlier entries")
	p.See("the first line")
}

func TestSuspendHAAndPowerOn(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	all := office(t)
	p := logIn(t, all[0])
	p.Click(`nav a[href="#/cluster"]`)
	p.Click("More")
	p.Click("Suspend HA")
	submit(p)
	p.See("HA is suspended until")
	p.See("do not fail over; Resume HA under Cluster ends that")
	p.Click("Resume HA")
	p.Wait(`!document.body.textContent.includes("HA is suspended until")`)
	all[2].Fail()
	p.Click("Power on node3")
	p.See("MAC address of node3") // these machines have no NICs
}

func TestOrderByACME(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := servertest.New(t, withPage(t))
	ca := acmetest.New(t, "../../build", acmetest.Options{Target: s.Address})
	p := logIn(t, s)
	goTo(p, "Node")
	p.Click("Register an account")
	p.Choose("Certificate authority", "Another CA")
	p.Fill("Directory URL", ca.Directory)
	p.Fill("Certificate of a private CA", ca.CA)
	refused(p, "terms of service")
	p.Click("Accept the CA's terms of service")
	submit(p)
	p.Click("Order a certificate")
	p.Fill("DNS names", "web.ringo.test")
	submit(p)
	p.See("Pebble Intermediate CA")
}
