// The room that a cluster keeps for the loss of a node.
import {h, type Child} from "../dom.js"
import {call} from "../api.js"
import {may} from "../state.js"
import {say} from "../talk.js"

// Cluster is as much of GET /v1/cluster as concerns it.
interface Cluster {
	failover?: number
	shortfall?: string
}

// failoverCapacity shows the setting, and says if the room is gone. load shows the cluster anew.
export function failoverCapacity(c: Cluster, load: () => void): Child {
	const keep: HTMLInputElement = h("input", {type: "checkbox", checked: !!c.failover, disabled: !may("administer"), onchange: () => {
		call("PUT", "cluster/failover", {nodes: +keep.checked}).then(load, (e: Error) => {
			keep.checked = !!c.failover
			say(e)
		})
	}})
	return [
		h("p", null, h("label", {class: "check"}, keep, "Keep room for the loss of a node")),
		c.shortfall && h("p", {class: "wrong"}, `The cluster lacks failover capacity: ${c.shortfall}.`),
	]
}
