package main

import (
	"context"
	"fmt"
	"os"

	"github.com/hashicorp/terraform-plugin-framework/provider"
	"github.com/hashicorp/terraform-plugin-framework/providerserver"
)

// release is set by mkdist.
var release = "development"

// address is the provider's source. No registry has it, so its host is one that never resolves.
const address = "ringo.invalid/ringo/ringo"

func main() {
	serve := func() provider.Provider { return ringoProvider{} }
	if err := providerserver.Serve(context.Background(), serve, providerserver.ServeOpts{Address: address}); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
