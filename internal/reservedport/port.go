package reservedport

import "context"

// First and Last are the lowest and highest port to choose from. Lower ports
// belong to services and management controllers.
const First, Last = 665, 1023

type key struct{}

// Request returns a context for Dial that asks for a reserved port.
func Request(ctx context.Context) context.Context { return context.WithValue(ctx, key{}, true) }

// Requested reports whether a context comes from Request.
func Requested(ctx context.Context) bool { return ctx.Value(key{}) != nil }
