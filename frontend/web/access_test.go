package web_test

import (
	"crypto/hmac"
	"crypto/sha1"
	"encoding/base32"
	"encoding/binary"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/frontend/server/servertest"
	"ringo/testkit/browser"
	"ringo/testkit/tier"
)

// shownSecret reads the password, token or key that a dialog shows.
func shownSecret(p *browser.Page) string {
	p.Wait(`document.querySelector(".secret code")`)
	return p.Eval(`document.querySelector(".secret code").textContent`).(string)
}

// oneTimeCode computes a code as RFC 6238 defines it.
func oneTimeCode(t *testing.T, secret string, at time.Time) string {
	key, err := base32.StdEncoding.WithPadding(base32.NoPadding).DecodeString(secret)
	require.NoError(t, err)
	mac := hmac.New(sha1.New, key)
	mac.Write(binary.BigEndian.AppendUint64(nil, uint64(at.Unix()/30)))
	sum := mac.Sum(nil)
	return fmt.Sprintf("%06d", binary.BigEndian.Uint32(sum[sum[len(sum)-1]&15:])&0x7fffffff%1e6)
}

// A request that was sent while the node rebooted can be answered long after the next login.
func TestLateRefusalDoesNotEndTheNextSession(t *testing.T) {
	t.Parallel()
	s := servertest.New(t, withPage(t))
	p := logIn(t, s)
	p.Eval(`import("./app/state.js").then(async ({poll}) => {
		await fetch("/v1/logout", {method: "POST"})
		const direct = fetch, refusal = await fetch("/v1/node"), delivery = new Promise(done => window.deliver = done)
		window.fetch = () => delivery.then(() => refusal.clone())
		window.late = poll()
		window.fetch = direct
		await poll()
	}).then(() => 0)`)
	p.See("Your session has ended")
	p.Fill("Password", s.Passwords["ann"])
	p.Key("Enter")
	p.Wait(`!document.querySelector(".expired")`)
	p.Eval(`deliver(), late.then(() => 0)`)
	require.Equal(t, false, p.Eval(`!!document.querySelector(".expired")`))
}

// TestUsers adds a user who is limited to a tag, and then works as that user.
func TestUsers(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := servertest.New(t, withPage(t))
	c := s.As("ann")
	patch(t, c, "other", "tags", "shop")
	p := logIn(t, s)
	p.Click("Users")
	p.Click("New user")
	p.Fill("Name", "tom")
	p.Choose("Role", "Operator: start, stop, consoles")
	p.Fill("Only VMs with one of these tags", "shop")

	// The form survives the end of the session.
	p.Eval(`fetch("/v1/logout", {method: "POST"}).then(() => import("./app/state.js")).then(s => s.poll()).catch(() => 0)`)
	p.See("Your session has ended")
	p.Fill("Password", s.Passwords["ann"])
	p.Key("Enter")
	p.Wait(`!document.querySelector(".expired")`)
	p.Click("Add")
	password := shownSecret(p)
	submit(p)
	p.Click("New token")
	p.Fill("Name", "ci")
	p.Click("Create")
	require.NotEmpty(t, shownSecret(p))
	submit(p)
	p.Click("Revoke ci")
	submit(p)
	p.See("There are no tokens.")
	goTo(p, "Audit log")
	p.Fill("Object", "tom")
	p.Wait(`document.querySelectorAll("main tbody tr").length === 1 && document.querySelector("main tbody").textContent.includes("create-user")`)

	enter := func(user, password string) {
		p.Click("Log out")
		p.See("The first user")
		p.Fill("User", user)
		p.Fill("Password", password)
		p.Key("Enter")
	}
	enter("tom", password)
	p.See("0 of 1 running")
	require.Equal(t, "TasksVMsCluster", p.Eval(`document.querySelector("nav").textContent`))
	p.Click("Start")
	p.See("1 of 1 running")
	for _, step := range [][2]string{{"other", "High availability"}, {"Hardware", "1 vCPU"}, {"Snapshots", "No snapshots"}, {"Cluster", "Node"}, {"Node", "Memory for VMs"}, {"Tasks", "No tasks"}} {
		p.Click(step[0])
		p.See(step[1])
		require.Nil(t, p.Eval(`document.querySelector("[role=alert]")?.textContent ?? null`), step[0])
	}
	p.Click(".account")
	p.Click("Change password")
	p.Fill("Current password", password)
	password = "a long new password"
	p.Fill("New password", password)
	p.Fill("New password again", password)
	p.Click("Change")
	p.See("Your session has ended")
	p.Fill("Password", password)
	p.Key("Enter")
	p.Wait(noDialog + ` && !document.querySelector("main [role=alert]")`)
	p.Click("Set up two-factor")
	secret := shownSecret(p)
	p.Fill("Current password", password)
	p.Fill("One-time code", oneTimeCode(t, secret, time.Now()))
	submit(p)
	p.See("on (TOTP)")
	enter("tom", password)
	p.Fill("One-time code", oneTimeCode(t, secret, time.Now().Add(30*time.Second))) // a code counts once
	p.Key("Enter")
	p.See("tom (Operator)")

	enter("ann", s.Passwords["ann"])
	p.Click("Users")
	p.Click("New user")
	p.Fill("Name", "eve@example.org")
	p.Fill("First password", "chosen for eve")
	submit(p)
	enter("eve@example.org", "chosen for eve")
	p.See("eve@example.org (Viewer)")

	var added v1.AccessChange
	require.NoError(t, c.Do(t.Context(), http.MethodPost, "/v1/users", "", v1.NewUser{Name: "mon", Role: v1.RoleMonitor}, &added))
	enter("mon", added.Password)
	p.Click("Health")
	p.See("Metrics for Prometheus")
	require.Empty(t, p.Errors())
}
