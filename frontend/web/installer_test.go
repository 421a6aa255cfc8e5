package web_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/testkit/browser"
)

// emptyNode has a pool and no VM.
const emptyNode = `node: {name: demo, state: nvme1n1}
networks: [{name: lan, uplinks: [eth0], addresses: 10.0.2.100/24, gateway: 10.0.2.2}]
pools: [{name: main, device: nvme2n1}]
`

// TestGraphicalInstaller starts Debian's installer on an emulated node, by the page alone, and answers
// its first question by pointer and keyboard.
func TestGraphicalInstaller(t *testing.T) {
	iso := os.Getenv("RINGO_NETBOOT_ISO")
	if iso == "" {
		t.Skip("make soak runs this")
	}
	dir := t.TempDir()
	bundle := filepath.Join(dir, "empty.bundle")
	require.NoError(t, os.WriteFile(filepath.Join(dir, "ringo.yaml"), []byte(emptyNode), 0o600))
	out, err := exec.Command("../../build/ringoctl", "bundle", "make", "-keys", "none", "-o", bundle, dir).CombinedOutput()
	require.NoError(t, err, "%s", out)
	printed := try(t, "\x01x", "API", "--data", t.TempDir(), bundle)

	p := browser.Open(t, printed["page:"])
	p.Fill("User", printed["user"])
	p.Fill("Password", printed["password"])
	p.Key("Enter")
	newVM(p, "debian")
	p.Choose("Unit of Memory", "GiB")
	p.Fill("Memory", "1")
	p.Upload("input[type=file]", iso)
	p.Choose("Network", "No NIC") // so that the installer reaches no mirror
	p.Click("Create")
	await(t, p, `location.hash.startsWith("#/vms/debian")`)
	p.Click("Screen")

	// The rows of the list of languages, and the button, on a screen of 1280x800.
	const english, georgian, german = 454, 592, 615
	p.Eval(`window.selected = y => {
		const [red, green] = document.querySelector(".display canvas")?.getContext("2d").getImageData(900, y, 1, 1).data ?? []
		return red < 80 && green > 100
	}; 0`)
	await(t, p, fmt.Sprintf("selected(%d)", english))
	p.ClickAt(".display canvas", 600/1280.0, georgian/800.0)
	await(t, p, fmt.Sprintf("selected(%d)", georgian))
	p.Key("ArrowDown")
	await(t, p, fmt.Sprintf("selected(%d)", german))
	p.Picture("installer")
	p.ClickAt(".display canvas", 1218/1280.0, 774/800.0)
	await(t, p, "[200, 220, 240, 260, 280].some(selected)") // Germany, in a short list
	p.Picture("installer-location")
	require.Empty(t, p.Errors())
}
