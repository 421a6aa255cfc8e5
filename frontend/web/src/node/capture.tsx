// The download of a packet capture.
import {type Schema, url} from "../api"
import {dialog} from "../ui/dialog"
import {say} from "../ui/notes"
import {Hint} from "../ui/parts"

type Values = {source: string; filter: string; seconds: string; count: string}

// A VM's port is named VM/NUMBER. An uplink's name has no slash.
const isOfVM = (port: string): boolean => /\/\d+$/.test(port)

export const captureSources = (n: Schema["Network"]): string[] => [
	...n.ports.map(p => p.name).filter(isOfVM),
	...n.uplinks,
]

function address({source, filter, seconds, count}: Values): string {
	const query = {filter, seconds: Number(seconds) || 30, ...(Number(count) ? {count: Number(count)} : {})}
	if (!isOfVM(source)) return url("GET /v1/nics/{name}/capture", {name: source, query})
	const [name = "", nic] = source.split("/")
	return url("GET /v1/vms/{name}/capture", {name, query: {...query, nic: Number(nic)}})
}

// download makes a short capture first, because a link would hide the node's refusal of a filter.
async function download(values: Values): Promise<void> {
	const trial = await fetch(address({...values, seconds: "1", count: "1"})).catch(() => null)
	if (!trial?.ok) throw new Error(await reasonOf(trial))
	await trial.body?.cancel()
	Object.assign(document.createElement("a"), {href: address(values), download: ""}).click()
	say("The capture runs. The browser lists it among its downloads.")
}

async function reasonOf(answer: Response | null): Promise<string> {
	const refusal: Partial<Schema["Error"]> | undefined = await answer?.json().catch(() => undefined)
	return refusal?.found ?? "The node does not answer."
}

export function capture(network: Schema["Network"]) {
	const sources = captureSources(network)
	return dialog({
		title: `Capture on ${network.name}`,
		yes: "Download",
		values: {source: sources[0] ?? "", filter: "", seconds: "", count: ""},
		body: f => (
			<>
				{f.select("source", "VM's NIC or uplink", sources)}
				{f.text("filter", "Filter", {placeholder: "such as host 10.0.0.5 and tcp port 443"})}
				<div class="pair">
					{f.number("seconds", "Seconds", 1, 86400, {placeholder: "30"})}
					{f.number("count", "Packets", 1, 1e9, {placeholder: "no limit"})}
				</div>
				<Hint>The download grows until a limit is reached, or to 100 MiB. Wireshark opens it.</Hint>
			</>
		),
		submit: download,
	})
}
