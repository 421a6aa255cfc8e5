// The health of disks, and the actions on a pool's disks.
import {api, type Schema} from "../api"
import {count, join, moment, percent, size} from "../format"
import {ask, dialog, inform, warn} from "../ui/dialog"
import {Admin, Button, Buttons, Hint, Table} from "../ui/parts"
import {FreeLUN} from "./luns"
import {removeLUN} from "./pools"
import {poolDiskChoices} from "./resources"
import {unreachable} from "./routes"

type Pool = Schema["PoolDetails"]
type LUN = Schema["PoolLUN"]
type IO = Schema["IO"]

export function latency(io?: Pick<IO, "latency" | "slow">) {
	if (!io?.latency) return undefined
	const ms = 1000 * io.latency,
		text = `${ms < 10 ? ms.toFixed(2) : Math.round(ms)} ms`
	return io.slow ? <span class="wrong">{text}, slow</span> : text
}

export const errors = (n?: number) => (n ? <span class="wrong">{count(n)}</span> : n === 0 ? "0" : undefined)

function attribute(s: Schema["SMART"], name: string, unit: string): string | undefined {
	const a = s.attributes.find(a => a.name === name)
	return a && count(a.value) + unit
}

const showSMART = (d: Schema["Disk"], s: Schema["SMART"]) =>
	inform(
		`SMART data of ${d.name}`,
		<>
			<Hint>{join(d.model, d.serial, `read ${moment(s.read)}`)}</Hint>
			{s.findings && <p class="wrong">{s.findings}</p>}
			<Table
				head={["Attribute", "Value", ...(s.attributes.some(a => a.id) ? ["ID", "Normalized", "Worst"] : [])]}
				none="The disk reports only its verdict."
				rows={s.attributes.map(a => [
					a.name,
					a.name.endsWith("-bytes") ? size(a.value) : count(a.value),
					...(a.id ? [a.id, a.normalized, a.worst] : []),
				])}
			/>
		</>,
	)

export function SMART({disk: d}: {disk: Schema["Disk"]}) {
	const s = d.smart
	return s ? (
		<>
			<Button look="quiet" label={`SMART data of ${d.name}`} run={() => showSMART(d, s)}>
				<span class={s.findings ? "wrong" : undefined}>
					{s.failing ? "failing" : s.findings ? "warning" : "passed"}
				</span>
			</Button>{" "}
			{join(
				attribute(s, "temperature-celsius", " °C"),
				attribute(s, "wear-percent", " % worn"),
				attribute(s, "power-on-hours", " h"),
			)}
		</>
	) : null
}

const evacuate = ({name}: Pool, lun: string, all?: string) =>
	dialog({
		title: `Evacuate ${lun}?`,
		yes: "Evacuate",
		values: {whole: false},
		body: f => (
			<>
				<p>Its copies move to the other disks or LUNs while VMs run. No volume has fewer copies meanwhile.</p>
				{all && f.check("whole", `All disks or LUNs of ${all}`)}
			</>
		),
		submit: v => api("POST /v1/pools/{name}/evacuate", {name, body: {luns: [(v.whole && all) || lun]}}),
	})

const fail = ({name}: Pool, lun: string) =>
	warn(
		`Fail ${lun}?`,
		"It is no longer used. Its volumes have a copy less until that is rebuilt in free room. It is refused if one would lose its last.",
		"Fail",
		() => api("POST /v1/pools/{name}/fail", {name, body: {luns: [lun]}}),
	)

const activate = ({name}: Pool, lun: string) =>
	ask(`Use ${lun} again?`, "Copies that have moved do not return.", "Activate", () =>
		api("POST /v1/pools/{name}/activate", {name, body: {luns: [lun]}}),
	)

async function replace({name, cluster, luns}: Pool, lun: string): Promise<void> {
	const others = luns
		.filter(l => l.name !== lun && !unreachable(l))
		.map(l => [l.name, `${l.name}, in the pool already`] as const)
	const disks = cluster ? undefined : [...(await poolDiskChoices()), ...others]
	await dialog({
		title: `Replace ${lun}`,
		yes: "Replace",
		values: {new: "", erase: false},
		body: f => (
			<>
				<p>The successor gets its copies while VMs run. Then {lun} leaves the pool.</p>
				{!disks && <FreeLUN value={f.values.new} set={name => f.set({new: name})} />}
				{disks
					? f.select("new", "Successor", disks, {
							required: true,
							help: "A new NVMe, SATA, virtio or USB disk appears only after a restart.",
						})
					: f.text("new", "Successor", {
							placeholder: lun.split("#")[0],
							help: "It may be in the pool already. Leave it empty if the new disk has the old one's name.",
						})}
				{f.check("erase", "Also if there is data on it, which is lost")}
			</>
		),
		submit: v =>
			api("POST /v1/pools/{name}/replace", {name, body: {lun, new: v.new.trim() || undefined, erase: v.erase}}),
	})
}

const rebuild = ({name}: Pool) =>
	ask(
		`Rebuild ${name} now?`,
		"The copies on all unreachable disks or LUNs are made anew in free room, without waiting 10 minutes for their return.",
		"Rebuild",
		() => api("POST /v1/pools/{name}/rebuild", {name}),
	)

function State({lun: l}: {lun: LUN}) {
	const e = l.evacuation
	return (
		<div
			class="copy"
			data-state={unreachable(l) || l.state === "failed" ? "stale" : e ? "resyncing" : "current"}
			data-lun-state={l.name}
		>
			<span class="way">
				{join(
					e ? l.state : !unreachable(l) && "active",
					unreachable(l) && "unreachable",
					e?.successor && `being replaced by ${e.successor}`,
				)}
			</span>
			{!!e?.left && (
				<>
					<progress max={e.total} value={e.total - e.left} aria-label={`Evacuation of ${l.name}`} />
					<span class="much">
						{percent(100 - (100 * e.left) / e.total)}, {size(e.left)} left
					</span>
				</>
			)}
		</div>
	)
}

// domain returns the SAN or node of a LUN, if the pool has other LUNs there.
function domain(p: Pool, l: LUN): string | undefined {
	const of = (x: LUN) => /^([^:/]+)[:/]/.exec(x.name)?.[1]
	return p.luns.some(o => o !== l && of(o) === of(l)) ? of(l) : undefined
}

function row(p: Pool, l: LUN) {
	const direct = l.routes.flatMap(r => (r.io && !r.via ? [r.io] : []))
	const action = (label: string, run: () => unknown) => (
		<Admin label={`${label} ${l.name}`} run={run}>
			{label}
		</Admin>
	)
	return [
		l.name,
		l.size ? <State lun={l} /> : "is being added",
		!!l.size && `${size(l.free)} of ${size(l.size)}`,
		latency({latency: Math.max(0, ...direct.map(io => io.latency)), slow: direct.some(io => io.slow)}),
		errors(direct.reduce((sum, io) => sum + io.errors, 0)),
		errors((l["checksum-errors"] ?? 0) + (l["read-errors"] ?? 0)),
		<Buttons>
			{l.state && (
				<>
					{l.state === "active" && unreachable(l) && !!l.size && (
						<Admin label={`Rebuild the copies of ${l.name}`} run={() => rebuild(p)}>
							Rebuild now
						</Admin>
					)}
					{action("Replace", () => replace(p, l.name))}
					{l.evacuation
						? action("Activate", () => activate(p, l.name))
						: action("Evacuate", () => evacuate(p, l.name, domain(p, l)))}
					{l.state !== "failed" && action("Fail", () => fail(p, l.name))}
				</>
			)}
			{action("Remove", () => removeLUN(p, l.name))}
		</Buttons>,
	]
}

export const PoolDisks = ({pool: p}: {pool: Pool}) =>
	p.luns.length ? (
		<>
			<Table
				head={[p.cluster ? "Disk or LUN" : "Disk", "State", "Free", "Latency", "Errors", "Damaged blocks", ""]}
				rows={p.luns.map(l => row(p, l))}
			/>
			{p.luns.map(
				l =>
					l.evacuation?.obstacle && (
						<p class="wrong">
							The copies on {l.name} wait: {l.evacuation.obstacle}.
						</p>
					),
			)}
		</>
	) : null
