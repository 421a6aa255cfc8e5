package server

import (
	"context"
	"net/http"

	"ringo/api/v1"
	"ringo/control"
)

const (
	appliancePath      = "/v1/appliance-plans"
	applianceOperation = "plan-appliance"
)

func applianceRoutes(r *routes, c *control.Control) {
	add(r, v1.RoleAdminister, operation(http.MethodPost, appliancePath, applianceOperation, "Describe an OVA appliance, and show the definition and the volumes of its import"),
		func(_ context.Context, in *body[v1.NewAppliancePlan]) (*body[v1.AppliancePlan], error) {
			return bodyOf(c.Editor.PlanAppliance(in.Body))
		})
}

// applianceCost is the memory for the elements of a descriptor. The limits of OVF bound the large ones.
func applianceCost(body []byte) int { return 16*len(body) + min(128*len(body), 24<<20) }
