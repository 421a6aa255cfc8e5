// The dialog that installs a node on one or two of its disks and restarts it from there, and those that give it a second boot disk.
import {api, finished, type Schema} from "../api"
import {state} from "../state"
import {diskChoices} from "../storage/resources"
import {dialog, inform, warn} from "../ui/dialog"
import {asName} from "../ui/form"
import {say} from "../ui/notes"
import {Hint} from "../ui/parts"
import {readSignature, signatureField} from "./security"

const unusedDisks = async (node?: string) =>
	(await api("GET /v1/disks", {node})).filter(d => d.driver && !d.user && !d["read-only"] && !d.paths)
const erased = (disk: string, erases: string[] = []) =>
	erases.length ? (
		<>
			<p>All on {disk} is lost:</p>
			<ul>
				{erases.map(e => (
					<li>{e}</li>
				))}
			</ul>
		</>
	) : (
		<p>{disk} is empty.</p>
	)

// install gives the address that the node was given, "" for DHCP, or nothing if the user has canceled.
export async function install(n: Schema["Node"], node?: string): Promise<string | undefined> {
	const disks = await unusedDisks(node)
	let given: string | undefined
	await dialog({
		title: `Install ${n.name}`,
		yes: "Install",
		values: {
			disk: disks.length === 1 ? disks[0]!.name : "",
			mirror: "",
			image: [] as File[],
			signature: [] as File[],
			tpm: false,
			pool: "main",
			network: "lan",
			address: "",
			gateway: "",
			dns: "",
		},
		body: f => (
			<>
				{f.select("disk", "Disk", diskChoices(disks), {
					required: true,
					help: "It gets the boot loader, the node's settings and a pool.",
				})}
				{disks.length > 1 &&
					f.select("mirror", "Mirror", [["", "None"], ...diskChoices(disks)], {
						help: "With a second disk, the node survives the loss of either.",
					})}
				{!disks.length && <Hint>The machine has no unused disk that Ringo has a driver for.</Hint>}
				{f.files("image", "Stock image", {help: "ringo-stock.iso, from which the machine has booted."})}
				{n.security && signatureField(f, n)}
				{n.security?.tpm &&
					f.check("tpm", "Seal to the TPM: encrypt the disk, so that it needs this server or the key folder")}
				<div class="pair">
					{f.text("pool", "Name of the pool", asName)}
					{n.adopted && f.text("network", "Name of the network", asName)}
				</div>
				{n.adopted &&
					f.text("address", "IP address", {
						placeholder: "DHCP, or such as 192.168.1.11/24",
						help: "With DHCP, reserve its present address there.",
					})}
				{f.values.address && (
					<div class="pair">
						{f.text("gateway", "Gateway")}
						{f.text("dns", "DNS server")}
					</div>
				)}
			</>
		),
		async submit({disk, mirror, image, signature, tpm, pool, network, address, gateway, dns}) {
			const signed = await readSignature(signature)
			address = address.trim()
			const query = {
				disk,
				...(mirror && {mirror}),
				...(tpm && {tpm}),
				pool,
				network: n.adopted && network !== "lan" ? network : "",
				address,
				...(address && {gateway: gateway.trim(), dns: dns.trim()}),
			}
			const plan = await api("GET /v1/node/install", {node, query})
			if (mirror && !plan.mirror) throw new Error(`The version of Ringo on ${n.name} installs on one disk only.`)
			const erases = (
				<>
					{erased(plan.disk, plan.erases)}
					{plan.mirror && erased(plan.mirror, plan["mirror-erases"])}
				</>
			)
			if (
				!(await warn(
					`Erase ${mirror ? `${disk} and ${mirror}` : disk} of ${n.name}?`,
					<>
						{erases}
						<p>The node restarts afterwards.</p>
					</>,
					"Erase and install",
					() =>
						api("POST /v1/node/install", {
							node,
							query: {...query, erase: plan.erases.length > 0 || !!plan["mirror-erases"]?.length},
							body: image[0]!,
							signature: signed,
						}),
				))
			)
				throw new Error("Nothing was installed.")
			await api("POST /v1/node/restart", {node, version: n.version})
			given = address.split("/")[0]
		},
	})
	return given
}

export const bootAdvice =
	"Take the stick out, or have its firmware boot from the disk. If its console shows a code again, it has not."

// installShown installs the node that the page shows.
export async function installShown(): Promise<void> {
	const n = await api("GET /v1/node")
	const address = await install(n)
	if (address === undefined || !state.session) return
	const page = `https://${address.includes(":") ? `[${address}]` : address}/`
	await inform(
		`${n.name} restarts`,
		<>
			<p>{bootAdvice}</p>
			<p>
				{address ? (
					<>
						Then log in at <a href={page}>{page}</a>.
					</>
				) : (
					"This page asks for your login when it is back."
				)}
			</p>
		</>,
	)
}

export const mirrorBootDisk = () =>
	addBootDisk({
		title: "Mirror the boot disk",
		yes: "Mirror",
		help: "It gets the boot loader, the settings and a second copy of the pool. Put it into the firmware's boot order.",
		done: "The node has a second boot disk",
	})

export const replaceBootDisk = () =>
	addBootDisk({
		title: "Replace a boot disk",
		yes: "Replace",
		help: "It gets the boot loader, the settings and the lost disk's place in the pool.",
		done: "The boot disk is replaced",
	})

async function addBootDisk({title, yes, help, done}: Record<"title" | "yes" | "help" | "done", string>): Promise<void> {
	const disks = await unusedDisks()
	await dialog({
		title,
		yes,
		danger: true,
		values: {disk: "", erase: false},
		body: f => (
			<>
				{f.select("disk", "New disk", diskChoices(disks), {required: true, help})}
				{f.check("erase", "Also if there is data on it, which is lost")}
			</>
		),
		async submit(body) {
			const task = await api("POST /v1/node/boot-disk", {body})
			void finished(task.id).then(({result}) => inform(done, <pre>{result}</pre>), say)
		},
	})
}
