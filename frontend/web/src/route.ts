// The address of a view, such as #/storage/disks?node=b.
//
// The address alone says which node a view means. Without a node, that is the one that serves the page. The exception is
// a VM's view, which follows the VM.
import {to} from "./format"

export interface Address {
	path: string[]
	node?: string
}

export function address(hash = location.hash): Address {
	const [path = "", query] = hash.replace(/^#\/?/, "").split("?")
	const node = new URLSearchParams(query).get("node") || undefined
	try {
		return {path: path.split("/").map(decodeURIComponent), node}
	} catch {
		return {path: [], node} // a stray percent sign
	}
}

// on adds a node to the address of a view.
export const on = (node: string | undefined, view: string): string =>
	node ? `${view}?${new URLSearchParams({node})}` : view

// here is the address of another view of the same node.
export const here = (...path: string[]): string => on(address().node, to(...path))

// vmOf returns the name of the VM that an address shows.
export const vmOf = ({path: [view, name]}: Address): string | undefined =>
	view === "vms" || view === "screen" ? name || undefined : undefined
