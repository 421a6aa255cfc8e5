// Package discovery lists what a NAS or a SAN's portal offers the node. It defines and stores nothing.
package discovery
