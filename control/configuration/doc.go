// Package configuration edits ringo.yaml, and the settings that a cluster shares. Settings edits a node's file as
// a whole, Shared the cluster's text, and Definitions single entries of whichever of the two applies.
//
// # Shared settings
//
// The cluster's state holds one text with the definitions for all nodes. Each node renders that text into its own
// ringo.yaml, where a comment marks the rendered definitions. A node thus boots from its own file, without a
// quorum.
//
// A change takes three steps:
//
//  1. Every reachable node checks what the new text would change there. One
//     node that finds it invalid stops the change; an unreachable node only
//     causes a warning.
//  2. The text is committed, provided that nobody has changed it meanwhile.
//  3. Each node that holds a lease notices the new text, and renders it.
//
// A node that cannot apply the text keeps its settings, and reports a health problem. It still tries to apply the
// firewall's part. A change of its networks is on trial, and is rolled back if it cuts the node off.
//
// # Local changes
//
// A node with a lease refuses a ringo.yaml that changes a definition of the cluster, since rendering would undo
// the change. A node without a lease accepts it, because that definition may be what cuts it off. A NetworkRepair
// at the console overrides the cluster's definition until that changes.
package configuration
