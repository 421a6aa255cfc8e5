package server

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/control"
)

// Drive is the input of a request that changes a VM's CD drive.
type Drive struct {
	Named
	Change
	Number int `path:"drive" minimum:"0" doc:"index in cdroms, from 0"`
}

func cdromRoutes(r *routes, c *control.Control) {
	const path = "/v1/vms/{name}/cdroms/{drive}"
	add(r, v1.RoleOwn, operation(http.MethodPut, path, "insert-medium", "Insert a medium into a VM's CD drive, also while it runs"),
		func(ctx context.Context, in *struct {
			Drive
			Body v1.DefinedCDROM
		}) (*body[v1.VM], error) {
			named := 0
			for _, source := range []string{in.Body.Image, in.Body.Device, in.Body.Volume, in.Body.SAN, in.Body.Share} {
				named += min(len(source), 1)
			}
			if named != 1 {
				return nil, errcode.Invalid.New("the body does not name one medium", "give one of volume, image, device, san and share")
			}
			if full := in.Body.Volume + in.Body.SAN; full != "" && !strings.Contains(full, "/") {
				return nil, errcode.Invalid.New(fmt.Sprintf("%q is no volume or LUN", full), "give volume as POOL/NAME, or san as SAN/NUMBER")
			}
			if err := c.Owners.CheckMedium(ctx, userOf(ctx), in.Body); err != nil {
				return nil, err
			}
			if err := c.Shares.CheckISO(in.Body.Share); err != nil {
				return nil, err
			}
			return bodyOf(c.VMs.ChangeMedium(in.Name, in.Number, in.Body, in.check))
		})
	add(r, v1.RoleOwn, operation(http.MethodDelete, path, "eject-medium", "Empty a VM's CD drive, also if its guest has locked it"),
		func(_ context.Context, in *Drive) (*body[v1.VM], error) {
			return bodyOf(c.VMs.ChangeMedium(in.Name, in.Number, v1.DefinedCDROM{}, in.check))
		})
}
