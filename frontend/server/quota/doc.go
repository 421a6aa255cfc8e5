// Package quota bounds the host memory that the running requests of the API
// take together.
//
// A request takes a Share for its estimated cost before it allocates, and waits
// if there is no room. Each role has a lane for each Class, so a flood of
// requests from one role cannot delay another role, and large requests cannot
// delay the small one that stops a VM. All shares are charged to the node's
// memory budget.
package quota
