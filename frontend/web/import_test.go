package web_test

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/frontend/server"
	"ringo/frontend/server/servertest"
	"ringo/frontend/web"
	"ringo/node"
	"ringo/testkit/tier"
)

const applianceDescriptor = `<Envelope><References><File id="a" href="a.img"/><File id="b" href="b.img"/></References>
<DiskSection><Disk diskId="a" fileRef="a"/><Disk diskId="e" capacity="1048576"/><Disk diskId="b" fileRef="b"/></DiskSection>
<VirtualSystem><Name>Mail gateway</Name><ProductSection>
<Property key="host" userConfigurable="true" value="mail"><Label>Host name</Label><Description>Without the domain.</Description></Property>
<Property key="root" userConfigurable="true" password="true" qualifiers="MinLen(8)"><Label>Root password</Label></Property>
<Property key="ssh" userConfigurable="true" type="boolean"><Label>Allow SSH</Label></Property>
</ProductSection><VirtualHardwareSection>
<Item><ResourceType>4</ResourceType><VirtualQuantity>16</VirtualQuantity></Item>
<Item><ResourceType>17</ResourceType><HostResource>ovf:/disk/a</HostResource></Item>
<Item><ResourceType>17</ResourceType><HostResource>ovf:/disk/e</HostResource></Item>
<Item><ResourceType>17</ResourceType><HostResource>ovf:/disk/b</HostResource></Item>
<Item><ResourceType>10</ResourceType><Connection>DMZ</Connection></Item>
<Item><ResourceType>35</ResourceType><ElementName>Sound card</ElementName></Item>
</VirtualHardwareSection></VirtualSystem></Envelope>`

func writeOVA(t *testing.T, files ...[2]string) string {
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for _, f := range files {
		require.NoError(t, w.WriteHeader(&tar.Header{Name: f[0], Size: int64(len(f[1]))}))
		_, err := io.WriteString(w, f[1])
		require.NoError(t, err)
	}
	name := filepath.Join(t.TempDir(), "mail.ova")
	require.NoError(t, errors.Join(w.Close(), os.WriteFile(name, b.Bytes(), 0o600)))
	return name
}

func TestImportOfAnOVA(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	page, err := web.Handler()
	require.NoError(t, err)
	i := servertest.Install(t)
	i.Customize = func(h *node.Host) {
		h.HV.Firmware = func(string) (io.Reader, error) { return nil, errors.New("no VM is started") }
	}
	s := i.Add(servertest.Name, func(c *server.Config) { c.Page = page })
	c := s.As("ann")
	first, second := strings.Repeat("a", 8192), strings.Repeat("b", 4096)+strings.Repeat("\x00", 9<<20)
	ova := func(content string) string {
		manifest := fmt.Sprintf("SHA256(a.img)= %x\nSHA256(b.img)= %x\n", sha256.Sum256([]byte(first)), sha256.Sum256([]byte(second)))
		return writeOVA(t, [2]string{"m.ovf", applianceDescriptor}, [2]string{"m.mf", manifest}, [2]string{"a.img", first}, [2]string{"b.img", content})
	}
	isClean := func() bool {
		volumes, err := c.Volumes().List(t.Context())
		uploads, failed := client.Get[[]v1.Upload](t.Context(), c, "/v1/uploads")
		_, absent := c.VMs().Get(t.Context(), "Mail-gateway")
		return err == nil && failed == nil && absent != nil && len(volumes)+len(uploads) == 0
	}
	p := logIn(t, s)
	p.Size(1366, 768, false)
	p.See("other")
	choose := func(file string) {
		p.Click("Import an OVA")
		p.Upload("dialog[open] input[type=file]", file)
		p.See("Sound card")
		p.Fill("Root password", "long enough")
	}

	choose(ova("c" + second[1:]))
	p.Click("Import")
	// The failed task shows the same text before the dialog has removed the first disk.
	p.Wait(`document.querySelector("dialog[open]").innerText.includes("does not have the expected checksum")`)
	require.True(t, isClean())
	p.Click("Cancel")

	// The first part of the last disk waits until the dialog is closed.
	p.Eval(`{
		const fetch = window.fetch
		let parts = 0
		window.fetch = async (url, o) => {
			if (o.method === "PATCH" && url.includes("uploads") && ++parts === 2) await new Promise(go => window.go = go)
			return fetch(url, o)
		}
	}`)
	choose(ova(second))
	p.Click("Import")
	p.See("main/Mail-gateway-disk2: 0")
	p.Wait("!!window.go")
	p.Picture("import")
	p.Click("Cancel")
	p.Eval("go()")
	require.Eventually(t, isClean, time.Minute, 20*time.Millisecond)

	choose(ova(second))
	p.Fill("Root password", "short")
	p.Click("Import")
	p.See("at least 8 characters")
	p.Fill("Root password", "long enough")
	p.Fill("VLAN for DMZ", "30")
	p.Click("Allow SSH")
	p.Click("Import")
	p.Wait(`location.hash.includes("Mail-gateway")`)
	vm, err := c.VMs().Get(t.Context(), "Mail-gateway")
	require.NoError(t, err)
	require.False(t, vm.Definition.Autostart)
	require.EqualValues(t, 30, vm.Definition.NICs[0].VLAN)
	content := func(name string) string {
		var got strings.Builder
		require.NoError(t, c.Download(t.Context(), "main/Mail-gateway-"+name, &got, nil))
		return got.String()
	}
	require.True(t, content("disk0") == first && content("disk1") == strings.Repeat("\x00", 1<<20) && content("disk2") == second)
	require.Regexp(t, `"host" oe:value="mail"/>\n.*"root" oe:value="long enough"/>\n.*"ssh" oe:value="True"`, content("ovfenv"))

	p.Click("Storage")
	p.Click("Upload an image")
	p.Upload("dialog[open] input[type=file]", ova(second))
	p.Click("Upload")
	p.See("Choose Import an OVA")
	require.Empty(t, p.Errors())
}
