package cases

import (
	"context"
	"fmt"
	"image"
	"time"

	"ringo/frontend/rfb"
	qt "ringo/qemu-tests"
)

// grubOnScreen shows a line on the firmware's console. When a word is typed there, it sets a
// graphics mode, and changes its colour after one more line.
const grubOnScreen = `terminal_output console
set color_normal=white/blue
clear
echo "Type the word. 0123456789 ABCDEFGHIJKLMNOPQRSTUVWXYZ abcdefghijklmnopqrstuvwxyz"
while [ "$word" != "Ringo-3!" ]; do read word; done
insmod all_video
loadfont /font.pf2
set gfxmode=1024x768x32
terminal_output gfxterm
background_color '#204060'
set color_normal=white/black
echo "A linear framebuffer. 0123456789 ABCDEFGHIJKLMNOPQRSTUVWXYZ abcdefghijklmnopqrstuvwxyz"
read word
background_color '#602040'
echo "GRUB repaints with its next output."
read word`

// firmwareScreen has GRUB draw in text and graphics modes, and types to it. Its console has the
// given size and blue.
func firmwareScreen(firmware string, console image.Point, blue uint32) qt.Case {
	cd := qt.GrubCD(grubOnScreen, nil)
	cd.Medium.Script = "cp /usr/share/grub/ascii.pf2 files/font.pf2\n" + cd.Medium.Script
	return qt.Case{
		Name: "screen-" + firmware, About: "GRUB's text and graphics are seen by screenshots and by RFB, and it gets typed keys",
		SMP: 2, Memory: "1G", Timeout: 6 * time.Minute, Exit: qt.Killed, Files: map[string]qt.Source{"cd": cd},
		Config: `node: {name: "{node}"}
networks: [{name: lan, uplinks: [eth0], addresses: 10.0.2.100/24, gateway: 10.0.2.2}]
vms: [{name: grub, memory: 256M, disks: [{image: cd}], firmware: ` + firmware + "}]\n",
		Manage: func(ctx context.Context, nodes []*qt.Managed) error {
			n := nodes[0]
			if err := n.AwaitScreen(ctx, "grub", "text", showsText(console, blue)); err != nil {
				return err
			}
			if err := n.TypeOnScreen(ctx, "grub", "Ringo-3!"+qt.KeyEnter); err != nil {
				return err
			}
			if err := n.AwaitScreen(ctx, "grub", "graphics", showsText(image.Pt(1024, 768), 0x204060)); err != nil {
				return err
			}
			return n.WithScreen(ctx, "grub", func(viewer *rfb.Client) error {
				err := viewer.Update(true)
				if err == nil {
					err = n.TypeOnScreen(ctx, "grub", qt.KeyEnter)
				}
				for err == nil && (viewer.Picture.At(512, 100) != 0x602040 || viewer.Picture.At(512, 700) != 0x602040) {
					err = viewer.Update(false) // what the guest's own writes have made dirty
				}
				return err
			})
		},
	}
}

// showsText checks for a screen of that size with about a line of white text on a background, which under UEFI
// is only behind the text.
func showsText(size image.Point, background uint32) func(image.Image) error {
	return func(picture image.Image) error {
		found, area := picture.Bounds().Size(), qt.Share(picture, background)
		text := qt.Share(picture, 0xFFFFFF) * float64(found.X*found.Y)
		if found != size || area < 0.005 || text < 1000 || text > 8000 {
			return fmt.Errorf("found %v with %.0f %% of the background and %.0f white pixels, expected %v", found, 100*area, text, size)
		}
		return nil
	}
}
