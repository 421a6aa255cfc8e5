package server_test

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/frontend/server/servertest"
	"ringo/storage/diskimage"
)

func TestPlanOfAnAppliance(t *testing.T) {
	t.Parallel()
	c := servertest.New(t).As("ann")
	const descriptor = `<Envelope><References><File id="a" href="a%201.vmdk"/><File id="b" href="b" chunkSize="4096"/></References>
<DiskSection><Disk diskId="a" fileRef="a" capacity="1000000"/><Disk diskId="b" fileRef="b"/></DiskSection><VirtualSystem id="a b"><VirtualHardwareSection>
<Item><ResourceType>4</ResourceType><VirtualQuantity>16</VirtualQuantity></Item><Item><ResourceType>17</ResourceType><HostResource>ovf:/disk/a</HostResource></Item>
</VirtualHardwareSection></VirtualSystem></Envelope>`
	plan := func(descriptor, manifest, head string) (p v1.AppliancePlan, err error) {
		whole := func(name, text string) v1.ApplianceFile {
			return v1.ApplianceFile{Name: name, Size: uint64(len(text)), Head: []byte(text)}
		}
		err = c.Do(t.Context(), http.MethodPost, "/v1/appliance-plans", "", v1.NewAppliancePlan{Choices: &v1.ApplianceChoices{Name: "x", Pool: "main"}, Files: []v1.ApplianceFile{
			whole("./d/m.ovf", descriptor), whole("./d/m.mf", manifest), {Name: "./d/a 1.vmdk", Size: 70000, Head: []byte(head)},
			{Name: "./d/b.000000000", Size: 4096, Head: []byte{1}}, {Name: "./d/b.000000001", Size: 512, Head: []byte{1}},
		}}, &p)
		return p, err
	}
	refusal := func(descriptor, manifest, head string) error {
		_, err := plan(descriptor, manifest, head)
		return err
	}
	p, err := plan(descriptor+"<!--"+strings.Repeat(" ", 700<<10-1000)+"-->", "SHA1(a 1.vmdk)= AB", "KDMV")
	require.NoError(t, err)
	require.Equal(t, []v1.ApplianceVolume{
		{Name: "main/x-disk0", Files: []string{"./d/a 1.vmdk"}, Checksum: "sha1:ab", Size: 1003520},
		{Name: "main/x-disk1", Files: []string{"./d/b.000000000", "./d/b.000000001"}},
	}, p.Volumes)
	require.Contains(t, fmt.Sprint(p.Notes), `the chunks of "b" are not checked`)
	require.Contains(t, fmt.Sprint(p.Notes), `"b" is not connected`)
	require.ErrorContains(t, refusal(descriptor, "SHA1(m.ovf)= 00", "KDMV"), "checksum differs")
	require.ErrorContains(t, refusal(descriptor, "", "damaged"), "header of no image format")
	require.ErrorContains(t, refusal(descriptor, "", "# Disk DescriptorFile\n"), "ringoctl vm import")
	require.ErrorContains(t, refusal(descriptor+"\xfc", "", "KDMV"), "neither UTF-8")
	require.ErrorContains(t, refusal("<Envelope>"+strings.Repeat("<Item/>", 20000), "", "KDMV"), "more than 16384")
	require.NoError(t, c.Volumes().Create(t.Context(), "main/x-disk1", 4096))
	require.ErrorContains(t, refusal(descriptor, "", "KDMV"), "main/x-disk1")
}

func TestUploadWithAChecksum(t *testing.T) {
	t.Parallel()
	c := servertest.New(t).As("ann")
	raw := append(bytes.Repeat([]byte("a"), 100<<10), make([]byte, 100<<10)...)
	image, err := diskimage.Pack(diskimage.FileOf([]byte("# Disk DescriptorFile\nRW 400 FLAT \"a\" 0\n")), func(string) (diskimage.File, error) { return diskimage.FileOf(raw), nil })
	require.NoError(t, err)
	vmdk, err := io.ReadAll(image.Reader())
	require.NoError(t, err)
	for name, file := range map[string][]byte{"main/raw": raw, "main/gzip": gzipped(t, raw), "main/vmdk": vmdk} {
		upload := func(sum [32]byte) error {
			u, err := c.BeginUpload(t.Context(), v1.NewUpload{Volume: name, Size: uint64(len(file)), Checksum: fmt.Sprintf("sha256:%x", sum)})
			require.NoError(t, err)
			err = c.ResumeUpload(t.Context(), u, bytes.NewReader(file), nil)
			_ = c.Wait(t.Context(), u.Task, nil)
			return err
		}
		require.ErrorContains(t, upload([32]byte{}), "expected checksum")
		require.NoError(t, upload(sha256.Sum256(file)), "the name is free again")
	}
}
