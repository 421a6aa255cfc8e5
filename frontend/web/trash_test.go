package web_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/frontend/server"
	"ringo/frontend/server/servertest"
	"ringo/frontend/web"
	"ringo/testkit/browser"
	"ringo/testkit/tier"
)

const (
	trashRows    = `[...document.querySelectorAll(".trash tbody tr")].map(r => [...r.cells].slice(0, 3).map(c => c.textContent).join(" ")).join(", ")`
	restoreError = `document.querySelector("dialog [role=alert]")?.textContent`
)

// siteWithVolume serves the page of a node that has the volume main/shop of 2 MiB.
func siteWithVolume(t *testing.T) (*servertest.Site, *client.Client) {
	page, err := web.Handler()
	require.NoError(t, err)
	s := servertest.New(t, func(c *server.Config) { c.Page = page })
	c := s.As("ann")
	require.NoError(t, c.Do(t.Context(), http.MethodPost, "/v1/volumes", "", v1.NewVolume{Name: "main/shop", Size: 2 << 20}, nil))
	return s, c
}

// TestTrash restores a deleted volume and a shrunk one. The node's refusal stays in the dialog.
func TestTrash(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s, c := siteWithVolume(t)
	hasSize := func(name string, size uint64) {
		v, err := client.Get[v1.Volume](t.Context(), c, "/v1/volumes/"+name)
		require.NoError(t, err)
		require.Equal(t, size, v.Size)
	}
	p := logIn(t, s)
	p.See("other") // the VMs come by the stream of events, which is open now
	p.Click("Storage")
	p.Click("Trash")
	p.See("The trash is empty.")

	require.NoError(t, c.Do(t.Context(), http.MethodDelete, "/v1/volumes/main/shop", client.Any, nil, nil))
	p.Wait(trashRows + ` === "main/shop deleted 2 MiB"`)
	trash, err := client.Get[[]v1.Trashed](t.Context(), c, "/v1/trash")
	require.NoError(t, err)
	require.EqualValues(t, trash[0].Expires.Truncate(time.Minute).UnixMilli(), p.Eval(`new Date(document.querySelector(".trash time").textContent).getTime()`))
	p.Click("Restore")
	p.See("Restore main/shop")
	p.Click("dialog .main")
	p.See("main/shop is restored.")
	p.See("The trash is empty.")
	hasSize("main/shop", 2<<20)

	require.NoError(t, c.Do(t.Context(), http.MethodPatch, "/v1/volumes/main/shop", client.Any, v1.VolumeChange{Size: 1 << 20}, nil))
	p.Wait(trashRows + ` === "main/shop shrunk 2 MiB"`)
	p.Picture("trash")
	p.Click("Restore")
	p.Wait(`document.querySelector("dialog input")?.value === "shop-whole"`)
	for name, refusal := range map[string]string{"shop": "already a volume of this name", "<img src=x>": "<img src=x>"} {
		p.Fill("dialog input", name)
		p.Click("dialog .main")
		p.Wait(restoreError + `.includes("` + refusal + `")`)
	}
	require.EqualValues(t, 0, p.Eval(`document.querySelectorAll("dialog img").length`))
	p.Fill("dialog input", "before")
	p.Click("dialog .main")
	p.See("The trash is empty.")
	hasSize("main/before", 2<<20)
	hasSize("main/shop", 1<<20)
	require.Empty(t, p.Errors())
}

// TestTrashWithoutRestore: the role view only sees the trash, and an older node has none.
func TestTrashWithoutRestore(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s, c := siteWithVolume(t)
	require.NoError(t, c.Do(t.Context(), http.MethodDelete, "/v1/volumes/main/shop", client.Any, nil, nil))
	p := browser.Open(t, "https://"+s.Address)
	p.Fill("User", "vic")
	p.Fill("Password", s.Passwords["vic"])
	p.Key("Enter")
	p.Click("Storage")
	p.Click("Trash")
	p.Wait(trashRows + ` === "main/shop deleted 2 MiB"`)
	require.EqualValues(t, 0, p.Eval(`document.querySelectorAll(".trash button").length`))

	p.Eval(`{
		const real = fetch
		window.fetch = (url, options) => url === "/v1/trash" ? new Response('{"found": "out of order"}', {status: window.trashStatus}) : real(url, options)
	}`)
	for status, text := range map[string]string{"404": "This node's version of Ringo has no trash.", "500": "Out of order"} {
		p.Eval(`window.trashStatus = ` + status + `; import("./app/state.js").then(s => s.changed("changed"))`)
		p.See(text)
	}
	p.Click("Pools")
	p.See("Pool main")
	require.Empty(t, p.Errors())
}
