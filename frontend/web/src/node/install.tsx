// The dialog that installs a node on one of its disks, and restarts it from there.
import {api, Refused, type Schema} from "../api"
import {join, size} from "../format"
import {state} from "../state"
import {dialog, inform, warn} from "../ui/dialog"
import {asName} from "../ui/form"
import {Hint} from "../ui/parts"

// byField gives an error about a key of the installation to the field that has it.
function byField(e: unknown): never {
	const [, field, message] = e instanceof Refused && /(?:^|install: )(disk|pool|address|gateway|dns)(?:es)?(?:\[\d+\])?: (.*)/.exec(e.message) || []
	throw field && message ? new Refused((e as Refused).status, {problems: [{field, message}]}) : e
}

// install gives the address that the node was given, "" for DHCP, or nothing if the user has canceled.
export async function install(n: Schema["Node"], node?: string): Promise<string | undefined> {
	const disks = (await api("GET /v1/disks", {node})).filter(d => d.driver && !d.user && !d["read-only"] && !d.paths)
	let given: string | undefined
	await dialog({
		title: `Install ${n.name}`, yes: "Install",
		values: {disk: disks.length === 1 ? disks[0]!.name : "", image: [] as File[], pool: "main", network: "lan", address: "", gateway: "", dns: ""},
		body: f => <>
			{f.select("disk", "Disk", disks.map(d => [d.name, join(d.name, size(d.size), d.model, d.serial)]), {required: true, help: "It gets the boot loader, the node's settings and a pool."})}
			{!disks.length && <Hint>The machine has no unused disk that Ringo has a driver for.</Hint>}
			{f.files("image", "Stock image", {help: "ringo-stock.iso, from which the machine has booted."})}
			<div class="pair">{f.text("pool", "Name of the pool", asName)}{n.adopted && f.text("network", "Name of the network", asName)}</div>
			{n.adopted && f.text("address", "IP address", {placeholder: "DHCP, or such as 192.168.1.11/24", help: "With DHCP, reserve its present address there."})}
			{f.values.address && <div class="pair">{f.text("gateway", "Gateway")}{f.text("dns", "DNS server")}</div>}
		</>,
		async submit({disk, image, pool, network, address, gateway, dns}) {
			address = address.trim()
			const query = {disk, pool, network: n.adopted && network !== "lan" ? network : "", address, ...address && {gateway: gateway.trim(), dns: dns.trim()}}
			const plan = await api("GET /v1/node/install", {node, query}).catch(byField)
			const erases = plan.erases.length ? <><p>All on {plan.disk} is lost:</p><ul>{plan.erases.map(e => <li>{e}</li>)}</ul></> : <p>{plan.disk} is empty.</p>
			if (!await warn(`Erase ${disk} of ${n.name}?`, <>{erases}<p>The node restarts afterwards.</p></>, "Erase and install",
				() => api("POST /v1/node/install", {node, query: {...query, erase: plan.erases.length > 0}, body: image[0]!}))) throw new Error("Nothing was installed.")
			await api("POST /v1/node/restart", {node, version: n.version})
			given = address.split("/")[0]
		},
	})
	return given
}

export const bootAdvice = "Take the stick out, or have its firmware boot from the disk. If its console shows a code again, it has not."

// installShown installs the node that the page shows.
export async function installShown(): Promise<void> {
	const n = await api("GET /v1/node")
	const address = await install(n)
	if (address === undefined || !state.session) return
	const page = `https://${address.includes(":") ? `[${address}]` : address}/`
	await inform(`${n.name} restarts`, <><p>{bootAdvice}</p><p>{address ? <>Then log in at <a href={page}>{page}</a>.</> : "This page asks for your login when it is back."}</p></>)
}
