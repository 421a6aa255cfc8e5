// A restart of Ringo under its running VMs.
import {any, api, type Schema} from "../api"
import {state} from "../state"
import {dialog} from "../ui/dialog"

export async function restartLive() {
	const {obstacles} = await api("GET /v1/node/live-restart")
	const next = state.node?.["next-image"] ? "the image that was uploaded" : "Ringo"
	return dialog({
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
}

export function describeLiveStart(start?: Schema["LiveStart"]) {
	if (!start) return undefined
	const kept = `VMs kept: ${start.kept}, with a pause of ${Math.round(start.pause * 1000)} ms`
	const fellBack = start["fell-back"] ? ["the new image has failed"] : []
	const waiting = start.waiting ? [`VMs that wait for their cluster or a disk: ${start.waiting}`] : []
	return [...fellBack, kept, ...waiting, ...(start.lost ?? [])].join("; ")
}
