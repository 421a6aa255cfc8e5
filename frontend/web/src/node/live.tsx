// A restart of Ringo under its running VMs.
import {any, api, hasStatus, type Schema, target} from "../api"
import {state} from "../state"
import {dialog, waitFor} from "../ui/dialog"
import {say} from "../ui/notes"

export async function restartLive() {
	const {obstacles} = await api("GET /v1/node/live-restart")
	const next = state.node?.["next-image"] ? "the image that was uploaded" : "Ringo"
	const {name, version} = state.node ?? {}
	const node = target.node
	const begun = await dialog({
		title: `Restart ${state.node?.name} live?`,
		yes: "Restart live",
		values: {},
		body: () =>
			obstacles?.length ? (
				<>
					<p>The node cannot restart live now:</p>
					<ul>
						{obstacles.map(o => (
							<li key={o.text}>{o.text}</li>
						))}
					</ul>
				</>
			) : (
				<p>The node starts {next} anew. Its VMs pause for a moment and go on. You have to log in again.</p>
			),
		submit: () => api("POST /v1/node/live-restart", {version: any}),
	})
	if (!begun) return
	// The version changes with each start. A node that asks for a login has started too.
	const hasStarted = () =>
		api("GET /v1/node", {node}).then(
			now => now.version !== version,
			e => hasStatus(e, 401),
		)
	if (await waitFor(`${name} restarts live`, "Its VMs go on. This ends when the node answers again.", hasStarted))
		say(`${name} has restarted.`)
}

export function describeLiveStart(start?: Schema["LiveStart"]) {
	if (!start) return undefined
	const kept = `VMs kept: ${start.kept}, with a pause of ${Math.round(start.pause * 1000)} ms`
	const fellBack = start["fell-back"] ? ["the new image has failed"] : []
	const waiting = start.waiting ? [`VMs that wait for their cluster or a disk: ${start.waiting}`] : []
	return [...fellBack, kept, ...waiting, ...(start.lost ?? [])].join("; ")
}
