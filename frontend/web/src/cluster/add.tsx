// From a blank server to a member of the cluster: adoption, installation, join. This node passes the
// requests on to the new one.
import {api, hasStatus, pause, Refused, type Schema} from "../api"
import {bootAdvice, install} from "../node/install"
import {poll, state} from "../state"
import {dialog, waitFor} from "../ui/dialog"
import {asName} from "../ui/form"
import {say} from "../ui/notes"
import {Hint} from "../ui/parts"
import {signNode} from "./certificate"

const answerTime = 60_000

const nodeAt = (address: string) => api("GET /v1/node", {node: `@${address}`})

function freeName(): string {
	const taken = [state.node?.name, ...(state.cluster?.members.map(m => m.name) ?? [])]
	for (let i = 1; ; i++) if (!taken.includes(`node${i}`)) return `node${i}`
}

// adopt also accepts a node that has been adopted under this name before.
async function adopt(address: string, code: string, name: string, signer: File): Promise<Schema["Node"]> {
	try {
		await api("POST /v1/adoptions", {body: {address, code, name, pair: await signNode(signer, name)}})
	} catch (e) {
		const there = hasStatus(e, 409) && (await nodeAt(address).catch(() => {}))
		if (!there) throw e
		if (there.name !== name)
			throw new Refused(409, {problems: [{field: "address", message: `that is the node ${there.name}`}]})
		return there
	}
	for (const end = Date.now() + answerTime; ; await pause(500)) {
		try {
			return await nodeAt(address)
		} catch (e) {
			if (Date.now() > end) throw e
		}
	}
}

// join has a node ask this one for an invitation, at each of its addresses until one answers.
async function join(address: string): Promise<void> {
	const c = await api("GET /v1/cluster")
	let last: unknown = new Error(`${c.self} has no address.`)
	for (const member of c.members.find(m => m.name === c.self)?.addresses ?? []) {
		try {
			return await api("POST /v1/cluster/join", {node: `@${address}`, body: {member}})
		} catch (e) {
			last = e
			if (!hasStatus(e, 502)) break
		}
	}
	throw last
}

export async function addNode(): Promise<void> {
	let n: Schema["Node"] | undefined,
		address = ""
	await dialog({
		title: "Add a node",
		yes: "Adopt",
		values: {address, code: "", name: freeName(), signer: [] as File[], cluster: ""},
		body: f => (
			<>
				<Hint>
					Boot the server from ringo-stock.iso. Its console shows an address and a code. You choose a disk next.
				</Hint>
				{f.text("address", "Address", {required: true})}
				{f.text("code", "Code", {required: true, placeholder: "K7QF-2MZD-XW4B-HT6N", autocomplete: "off"})}
				{f.text("name", "Name of the node", asName)}
				{!state.cluster &&
					f.text("cluster", "Name of the cluster", {
						...asName,
						help: `It is made of ${state.node?.name} and the new node.`,
					})}
				{f.files("signer", "Certificate authority", {
					field: "pair",
					help: "signer.pem in the key folder of ringoctl. This browser signs the node's certificate with it, and does not send it.",
				})}
			</>
		),
		async submit(v) {
			address = v.address.trim()
			n = await adopt(address, v.code, v.name, v.signer[0]!)
			if (!state.cluster) await api("POST /v1/cluster", {body: {name: v.cluster}}).then(poll)
		},
	})
	if (!n) return
	const {name, version} = n
	const stopped = () =>
		say(
			new Error(
				`${name} is adopted, but is not in the cluster. To go on, choose Add a node with its name and address.`,
			),
		)
	if (n.stateless) {
		const given = await install(n, `@${address}`)
		if (given === undefined) return stopped()
		address = given || address
	}
	const restarts = n.stateless
	if (
		!(await waitFor(
			`Waiting for ${name}`,
			restarts ? `It restarts, and then joins the cluster. ${bootAdvice}` : "It joins the cluster.",
			async () => {
				const now = await nodeAt(address).catch(() => {})
				if (now?.name !== name || (restarts && now.version === version)) return false
				await join(address)
				return true
			},
		))
	)
		return stopped()
	say(`${name} has joined the cluster.`)
}
