package web_test

import (
	"bytes"
	"crypto/x509"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/frontend/adopt"
	"ringo/frontend/server/servertest"
	"ringo/storage/block"
	"ringo/storage/medium/mediumtest"
	"ringo/testkit/browser"
	"ringo/testkit/tier"
)

func stockImage(t *testing.T) string {
	file := filepath.Join(t.TempDir(), "ringo-stock.iso")
	require.NoError(t, os.WriteFile(file, mediumtest.Stock(t), 0o600))
	return file
}

// extensionsOf returns a certificate's extensions, with the subject key ID cut from their values.
func extensionsOf(c *x509.Certificate) (all []any) {
	for _, e := range c.Extensions {
		all = append(all, e.Id, e.Critical, bytes.ReplaceAll(e.Value, c.SubjectKeyId, nil))
	}
	return all
}

// TestAddNode adopts a blank machine, installs it, and makes a cluster with it.
func TestAddNode(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	i := servertest.Install(t)
	s, blank := i.AddMember("node1", withPage(t)), i.AddBlank()
	require.NoError(t, block.WriteAt(blank.Disk, bytes.Repeat([]byte{'x'}, 4096), 0))
	p := logIn(t, s)
	p.Eval(`{
		const fetch = window.fetch
		window.sent = ""
		window.fetch = (url, o) => { if (typeof o.body === "string") sent += o.body; return fetch(url, o) }
	}`)
	signer := filepath.Join(i.Keys.Path, "signer.pem")
	open := func(file string) {
		p.Click("Add a node")
		p.Fill("Address", blank.Address)
		p.Fill("Code", "AAAA-AAAA-AAAA-AAAA")
		p.Upload("dialog input[type=file]", file)
	}
	p.Click("Cluster")
	open(filepath.Join(i.Keys.Path, "authority.pem"))
	p.Fill("Name of the cluster", "office")
	refused(p, "authority.pem is no certificate authority with its key")
	p.Upload("dialog input[type=file]", filepath.Join(servertest.Install(t).Keys.Path, "signer.pem"))
	refused(p, "Certificate authority: this is not the certificate authority of this installation")
	p.Upload("dialog input[type=file]", signer)
	refused(p, "Code: this is not the code")
	p.Fill("Code", blank.Code.String())
	p.Fill("Name of the node", "node1")
	refused(p, "Name of the node: there is a node node1 already")
	p.Fill("Name of the node", "node2")
	p.Picture("add-node")
	p.Click("Adopt")
	p.See("Install node2")

	got := (<-blank.Adopted).Pair.Certificate
	usual, err := i.Keys.Node("node2")
	require.NoError(t, err)
	want := usual.Pair.Certificate
	require.Equal(t, []any{want.Subject.String(), want.NotAfter.Sub(want.NotBefore), extensionsOf(want)}, []any{got.Subject.String(), got.NotAfter.Sub(got.NotBefore), extensionsOf(got)})
	text, err := os.ReadFile(signer)
	require.NoError(t, err)
	require.NotContains(t, p.Eval("sent"), string(slices.Collect(bytes.Lines(text[bytes.Index(text, []byte("BEGIN PRIVATE")):]))[2][:40]), "the authority's key")
	for _, user := range []string{"oli", "vic"} {
		require.ErrorContains(t, s.As(user).Do(t.Context(), http.MethodGet, "/v1/nodes/@"+blank.Address+"/node", "", nil, nil), "only an administrator")
	}

	p.Click("Cancel") // the same dialog takes it up again
	p.See("node2 is adopted, but is not in the cluster")
	p.See("leader") // until then a banner about the quorum moves the buttons
	open(signer)
	p.Click("Adopt")
	p.See("Install node2")
	p.Choose("Disk", "sda, 16 MiB, RAM disk")
	p.Upload("dialog input[type=file]", stockImage(t))
	refused(p, "Disk: sda has 16 MiB, and it takes 384")
	p.Choose("Disk", "sdb, 384 MiB, RAM disk")
	p.Picture("install")
	p.Click("Install")
	p.See("data without partitions")
	p.Click("Erase and install")
	p.See("node2 has joined the cluster.")
	require.Len(t, s.Cluster(t).Members, 2)
	require.Empty(t, p.Errors())
}

// TestInstallByOwnPage: an adopted node says that it is not installed.
func TestInstallByOwnPage(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	i := servertest.Install(t)
	blank := i.AddBlank(withPage(t))
	k, err := i.Keys.Node("node1")
	require.NoError(t, err)
	require.NoError(t, adopt.Adopt(t.Context(), blank.Address, blank.Code, k))
	<-blank.Adopted
	image := stockImage(t) // meanwhile its API comes up
	p := browser.Open(t, "https://"+blank.Address)
	for _, step := range []func(){
		func() {
			p.Click("Install on a disk")
			p.Choose("Disk", "sdb, 384 MiB, RAM disk")
			p.Upload("dialog input[type=file]", image)
			p.Click("Install")
			p.See("is empty")
			p.Click("Erase and install")
			p.See("Take the stick out")
		},
		func() {
			p.Wait(`!document.querySelector(".login")`)
			p.Click("Close")
			p.Click("Storage")
			p.See("1 copy of new volumes")
			p.Wait(`!document.querySelector(".lost")`)
			goTo(p, "Node")
			p.Click("Mirror the boot disk")
			p.Choose("New disk", "sdc, 384 MiB, RAM disk")
			p.Click("dialog .danger")
			p.See("main: has sdc6 now, and keeps 2 copies")
		},
	} {
		p.Fill("User", "ann")
		p.Fill("Password", i.Passwords["ann"])
		p.Key("Enter")
		step()
	}
	require.Empty(t, p.Errors())
}
