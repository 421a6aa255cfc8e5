// The dialogs that take a VM to another node, and its volumes to another pool.
import {any, api, finished, type Schema} from "../api"
import {send} from "../cluster/moves"
import {size} from "../format"
import {isOn, latest, state} from "../state"
import {decrypting} from "../storage/encryption"
import {dialog} from "../ui/dialog"
import type {Form} from "../ui/form"
import {useLoad} from "../ui/hooks"
import {say} from "../ui/notes"
import {Hint, Working} from "../ui/parts"

interface Placed {
	name: string
	node?: string
}

// Values maps each pool and network of the VM to its name on the target node.
interface Values {
	to: string
	postCopy: boolean
	decrypt: boolean
	[mapped: `${"pool" | "network"} ${string}`]: string
}

// Sources are the local pools and the networks that a VM uses.
type Sources = Record<"pool" | "network", string[]>

export const offHA = "A stopped HA VM is on no node. The cluster chooses one when it starts."

// canMigrate is false for a VM that is on no node, or on one that is lost.
export const canMigrate = (vm: {state: string; protected?: boolean}): boolean =>
	vm.state !== "unknown" && (isOn(vm) || !vm.protected)

const unique = (all: string[]): string[] => [...new Set(all)]

const poolsOf = (...all: Schema["Definition"][]): string[] =>
	unique(all.flatMap(d => d.disks ?? []).flatMap(d => (d.volume ? [d.volume.split("/")[0]!] : [])))

const withSpace = (p: Schema["Pool"]) => [p.name, `${p.name}, ${size(p.free)} free`] as const

// otherNodes returns the members to which a VM can migrate.
export const otherNodes = (from = state.node?.name) =>
	(state.cluster?.members.filter(m => m.name !== from && !m.witness && !m.problem) ?? []).map(
		m => [m.name, `${m.name}, ${m.away ? "in maintenance mode" : `${size(m.memory.free)} free`}`] as const,
	)

function mappings(v: Values, sources: Sources) {
	const of = (kind: keyof Sources) => {
		const changed = sources[kind].map(from => [from, v[`${kind} ${from}`]!.trim()]).filter(([from, to]) => to !== from)
		return changed.length ? changed.map(pair => pair.join("=")) : undefined
	}
	return {pools: of("pool"), networks: of("network"), decrypt: v.decrypt || undefined}
}

// Targets offers the pools and networks of a member.
function Targets({f, sources}: {f: Form<Values>; sources: Sources}) {
	const node = f.values.to
	const [pools, networks] = useLoad(
		() => Promise.all([api("GET /v1/pools", {node}), api("GET /v1/networks", {node})]),
		[node],
	).data ?? [[], []]
	return (
		<>
			{sources.pool.map(p =>
				f.select(`pool ${p}`, `Target storage for ${p}`, pools.filter(p => !p.cluster && !p.problem).map(withSpace)),
			)}
			{sources.network.map(n =>
				f.select(
					`network ${n}`,
					`Target network for ${n}`,
					networks.map(n => n.name),
				),
			)}
		</>
	)
}

function Precheck({
	vm,
	query,
}: {
	vm: Placed
	query: {to: string; pools?: string[]; networks?: string[]; decrypt?: boolean}
}) {
	const key = JSON.stringify(query)
	const {data} = useLoad(
		async () => ({
			key,
			found: await api("GET /v1/vms/{name}/obstacles", {...vm, query}).catch((e: Error) => [e.message]),
		}),
		[key],
	)
	if (data?.key !== key) return <Working>Checking compatibility…</Working>
	if (!data.found.length) return <Hint>Compatibility checks succeeded.</Hint>
	return (
		<ul class="wrong" aria-label="Compatibility problems">
			{data.found.map(text => (
				<li>{text}</li>
			))}
		</ul>
	)
}

// migrate migrates a VM to another node, once that node's precheck has passed.
export async function migrate({name, node}: Placed) {
	const placed = {name, node},
		others = otherNodes(node)
	const [vm, pools, networks] = await Promise.all([
		api("GET /v1/vms/{name}", placed),
		api("GET /v1/pools", {node}),
		api("GET /v1/networks", {node}),
	])
	const behindNAT = networks.some(n => n.nat && vm.definition.nics?.some(nic => nic.network === n.name))
	const definitions = vm.protected ? [] : [vm.definition, latest(vm)],
		running = isOn(vm)
	const sources: Sources = {
		pool: poolsOf(...definitions).filter(name => !pools.some(p => p.name === name && p.cluster)),
		network: unique(definitions.flatMap(d => d.nics ?? []).map(n => n.network)),
	}
	const values: Values = {to: others[0]?.[0] ?? localStorage.getItem("moved to") ?? "", postCopy: false, decrypt: false}
	for (const kind of ["pool", "network"] as const) for (const from of sources[kind]) values[`${kind} ${from}`] = from
	return dialog({
		title: `Migrate ${name} to another node`,
		yes: "Migrate",
		values,
		body: f => (
			<>
				{others.length ? (
					<>
						{f.select("to", "Target node", others)}
						<Targets f={f} sources={sources} />
					</>
				) : (
					<>
						{f.text("to", "Target node", {required: true, placeholder: "address of the node"})}
						{sources.pool.map(p => f.text(`pool ${p}`, `Target storage for ${p}`, {required: true}))}
						{sources.network.map(n => f.text(`network ${n}`, `Target network for ${n}`, {required: true}))}
					</>
				)}
				{pools.some(p => p.encrypted && sources.pool.includes(p.name)) &&
					f.check("decrypt", "Allow target storage that is not encrypted")}
				{running &&
					f.check(
						"postCopy",
						"Use post-copy if the migration does not converge; the VM then crashes if either node fails",
					)}
				<Hint>
					{running ? "The VM keeps running." : "The VM stays off."}
					{!vm.protected && " Its definition, its local volumes and its snapshots go with it."}
				</Hint>
				{running && behindNAT && (
					<Hint>
						A NAT network belongs to one node: the VM's connections through it end, and it no longer reaches the VMs
						that stay.
					</Hint>
				)}
				{others.length > 0 && <Precheck vm={placed} query={{to: f.values.to, ...mappings(f.values, sources)}} />}
			</>
		),
		async submit(v) {
			const body = {to: v.to.trim(), "post-copy": v.postCopy || undefined, ...mappings(v, sources)}
			await finished(
				(await api("POST /v1/vms/{name}/move", {...placed, body: {...body, check: true}, version: any})).id,
				node,
			)
			if (!others.length) localStorage.setItem("moved to", body.to)
			await send(placed, body, !running)
			say(`${name} is being migrated.`)
		},
	})
}

// moveStorage moves all volumes of a VM to one pool.
export async function moveStorage(vm: Schema["VM"]) {
	const own = poolsOf(latest(vm))
	const pools = (await api("GET /v1/pools")).filter(
		p => !p.problem && (p.cluster || !vm.protected) && own.some(name => name !== p.name),
	)
	if (!pools.length)
		return say(own.length ? `There is no other pool to which ${vm.name} could move.` : `${vm.name} has no volumes.`)
	return dialog({
		title: `Move the storage of ${vm.name}`,
		yes: "Move",
		values: {pool: pools[0]!.name, trash: true},
		body: f => (
			<>
				{f.select("pool", "Target storage", pools.map(withSpace))}
				{f.check("trash", "Move the old volumes to the trash")}
				<Hint>All its volumes move, with their snapshots.{isOn(vm) && " The VM keeps running."}</Hint>
			</>
		),
		async submit({pool, trash}) {
			await decrypting(decrypt =>
				api("POST /v1/vms/{name}/move-storage", {
					name: vm.name,
					version: any,
					body: {pool, "delete-source": trash, decrypt},
				}),
			)
			say(`The storage of ${vm.name} is being moved to ${pool}.`)
		},
	})
}
