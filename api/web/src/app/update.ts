// The rolling update of a cluster, which one of its nodes coordinates.
import {button, h, type Child} from "../dom.js"
import {call, path} from "../api.js"
import {may} from "../state.js"
import {ask, say} from "../talk.js"

// Cluster is what this module uses of GET /v1/cluster.
interface Cluster {
	self: string
	"can-update"?: boolean
	update?: {node: string, task: string, step?: string}
}

// updateButton starts a rolling update, and then calls reload.
export function updateButton(c: Cluster, reload: () => void): Child {
	return c["can-update"] && !c.update && may("administer") && button("Update", () => void start(c, reload))
}

// updateStatus shows a running update.
export function updateStatus(c: Cluster, reload: () => void): Child {
	const u = c.update
	if (!u) return null
	const cancel = () => void call("DELETE", `/v1/nodes/${path(u.node, "tasks", u.task)}`).then(reload, say)
	return h("p", {class: "buttons update", role: "status"},
		h("span", null, `Rolling update, coordinated by ${u.node}. ${u.step ?? ""}`),
		may("administer") && button("Stop the update", cancel))
}

async function start(c: Cluster, reload: () => void): Promise<void> {
	const image = h("input", {type: "file", required: true})
	const content = h("div", null, h("label", null, "Image of Ringo", image),
		h("p", {class: "hint"}, `Each node in turn is drained and restarts with this image. VMs that are not protected are shut down with their node. ${c.self} is the last; a restart ends the sessions on a node.`))
	if (await ask("Update the cluster", content, "Start the update", {result: () => call("POST", "cluster/update", image.files?.[0])})) reload()
}
