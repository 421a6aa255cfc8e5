package tofutest

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/go-crypt/crypt/algorithm/shacrypt"
	"github.com/stretchr/testify/require"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/frontend/server/servertest"
)

const shop = `
resource "ringo_network" "dmz" {
  name = "dmz"
  mtu  = 1400
}
resource "ringo_user" "bea" {
  name                = "bea"
  role                = "operate"
  tags                = ["shop"]
  initial_password_wo = var.password
}
resource "ringo_volume" "image" {
  name = "main/image"
  file = "image.raw"
}
resource "ringo_volume" "root" {
  name     = "main/root"
  clone_of = ringo_volume.image.name
  size     = "2048K"
}
resource "ringo_vm" "shop" {
  name   = "shop"
  memory = "32768K"
  kernel = "talk"
  tags   = ["shop", "007"]
  notes  = "true\n# two: 2\n"
  disks = {
    1 = { volume = ringo_volume.root.name }
  }
  nics = {
    1 = { network = ringo_network.dmz.name, mac = "02:00:00:00:0A:01" }
  }
  cloud_init = {
    ssh_keys    = ["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f ann@pc\n"]
    address     = ["FD00:0::7/64"]
    user        = "bea"
    password_wo = var.password
  }
}
`

const dataVolume = `
resource "ringo_volume" "data" {
  name = "main/more"
  size = "1M"
}
`

func shopOnNode(t *testing.T) (*workspace, *servertest.Site) {
	tofu := needTofu(t)
	t.Parallel()
	s := servertest.New(t)
	w := newWorkspace(t, tofu, s)
	w.write("image.raw", strings.Repeat("disk", 1<<18))
	w.configure(shop)
	w.apply("5 added, 0 changed, 0 destroyed")
	return w, s
}

func TestChangesInPlace(t *testing.T) {
	w, s := shopOnNode(t)
	c, ctx := s.As("ann"), t.Context()
	born := vmOn(t, c, "shop")
	require.Equal(t, v1.StateRunning, born.State)
	_, err := c.VMs().Patch(ctx, "shop", client.Any, v1.VMPatch{Edits: []v1.Edit{{Op: v1.EditSet, Key: "start-order", Value: "7"}}})
	require.NoError(t, err)

	w.configure(w.text + dataVolume)
	w.edit("1 = { volume", "3 = { volume = ringo_volume.data.name, iops = 500 }\n 1 = { volume", "1 = { network", "2 = { network = \"lan\", vlan = 5 }\n 1 = { network",
		`"2048K"`, `"4M"`, "1400", "1300", `"operate"`, `"view"`, `tags                = ["shop"]`, "")
	w.apply("1 added, 4 changed, 0 destroyed")
	v := vmOn(t, c, "shop")
	require.Empty(t, v.Pending, "disk and NIC are hot-plugged")
	require.Equal(t, []any{"main/more", 3, 500, 5}, []any{v.Definition.Disks[1].Volume, v.Definition.Disks[1].Slot, v.Definition.Disks[1].IOPS, v.Definition.NICs[1].VLAN})
	root, err := c.Volumes().Get(ctx, "main/root")
	require.NoError(t, err)
	require.EqualValues(t, 4<<20, root.Size)
	users, err := c.Access().Users(ctx)
	require.NoError(t, err)
	require.Contains(t, users, v1.User{Name: "bea", Role: v1.RoleView})

	w.edit(`"32768K"`, `"34M"`, `user        = "bea"`, `user_data = "#cloud-config\npackages: [nginx]\n"`, "password_wo = var.password\n  }", "}")
	require.Contains(t, w.apply("0 added, 1 changed, 0 destroyed"), "next stopped and started: cloud-init.password, cloud-init.user, cloud-init.user-data, memory")
	v = vmOn(t, c, "shop")
	require.Equal(t, []any{born.Starts, uint64(34 << 20), "#cloud-config\npackages: [nginx]\n"}, []any{v.Starts, v.Next.Memory, v.Next.CloudInit.UserData})

	w.edit(`name   = "shop"`, `name = "store"`, "1 = { volume = ringo_volume.root.name }", "")
	require.Contains(t, w.apply("0 added, 1 changed, 0 destroyed", "-var", "restart=true"), "disk 1 is detached; main/root keeps its data")
	v = vmOn(t, c, "store")
	require.Equal(t, []any{v1.StateRunning, born.Definition.UUID, uint64(34 << 20), 7}, []any{v.State, v.Definition.UUID, v.Definition.Memory, v.Definition.StartOrder})
	require.Equal(t, []any{1, 3}, []any{len(v.Definition.Disks), v.Definition.Disks[0].Slot})

	require.Contains(t, w.run("destroy", "-auto-approve"), "6 destroyed")
	_, err = c.VMs().Get(ctx, "store")
	require.ErrorContains(t, err, "store")
	trash, err := c.Volumes().Trash(ctx)
	require.NoError(t, err)
	require.Len(t, trash, 3)
	text, err := c.Settings().Get(ctx)
	require.NoError(t, err)
	require.NotContains(t, text.Text, "dmz")
}

func TestImportAndPasswords(t *testing.T) {
	w, s := shopOnNode(t)
	c := s.As("ann")
	require.NoError(t, c.Do(t.Context(), http.MethodPost, "/v1/login", "", v1.Login{User: "bea", Password: "first sesame, open"}, nil))
	w.reimport(map[string]string{
		"ringo_vm.shop": "shop", "ringo_volume.root": "main/root", "ringo_volume.image": "web:main/image", "ringo_network.dmz": "dmz", "ringo_user.bea": "bea",
	})
	w.apply("0 added, 1 changed, 0 destroyed", "-var", "password=second sesame")
	v := vmOn(t, c, "shop")
	hash := v.Latest().CloudInit.Password
	digest, err := shacrypt.Decode(hash)
	require.NoError(t, err)
	require.True(t, digest.Match("second sesame"))
	for _, name := range []string{"terraform.tfstate", "terraform.tfstate.backup"} {
		state, err := os.ReadFile(filepath.Join(w.dir, name))
		require.NoError(t, err)
		require.NotContains(t, string(state), "sesame")
		require.NotContains(t, string(state), "$6$")
	}
}

func TestPlansLoseNothing(t *testing.T) {
	w, s := shopOnNode(t)
	c := s.As("ann")
	w.refuses("plan", "would cut off data", `"2048K"`, `"1M"`)
	w.refuses("plan", "cannot be renamed", `"main/root"`, `"main/other"`)
	w.refuses("plan", "disk 1 is main/root, and the configuration has main/image", "volume = ringo_volume.root", "volume = ringo_volume.image")
	w.refuses("plan", "expected a slot from 1 to 16", "1 = { volume", "scsi0 = { volume")
	w.refuses("plan", "expected a size", `"32768K"`, `"lots"`)
	w.refuses("apply -auto-approve", "defines no network", "network = ringo_network.dmz.name", `network = "absent"`)
	w.refuses("plan", "expected a name that is not empty", `= ["shop"]`, `= [""]`)
	w.edit(`"image.raw"`, `"newer.raw"`)
	require.Contains(t, w.apply("0 added, 0 changed, 0 destroyed"), "it keeps the data of image.raw")

	w.edit(`kernel = "talk"`, "kernel = \"talk\"\n cpu_cap = 50")
	w.run("plan", "-out", "saved")
	_, err := c.VMs().Patch(t.Context(), "shop", client.Any, v1.VMPatch{NewDisks: []v1.NewDisk{{Size: 1 << 20}}})
	require.NoError(t, err)
	w.refuses("apply saved", "was attached after the plan was made")

	// What is changed by hand is changed back, and what is deleted by hand is made again on its volume.
	_, err = c.VMs().Act(t.Context(), "shop", client.Any, v1.ActionStop)
	require.NoError(t, err)
	w.apply("0 added, 1 changed, 0 destroyed")
	_, err = c.VMs().Act(t.Context(), "shop", client.Any, v1.ActionStop)
	require.NoError(t, err)
	require.NoError(t, c.VMs().Delete(t.Context(), "shop", client.Any))
	w.edit(`kernel = "talk"`, "tpm = true\n running = false")
	w.apply("1 added, 0 changed, 0 destroyed")
	w.refuses("destroy -auto-approve -target ringo_vm.shop", "its TPM would be discarded")
	w.edit("tpm = true", "tpm = true\n discard_tpm = true")
	w.apply("0 added, 1 changed, 0 destroyed")
	w.run("destroy", "-auto-approve", "-target", "ringo_vm.shop")
	_, err = c.Volumes().Get(t.Context(), "main/root")
	require.NoError(t, err)
}
