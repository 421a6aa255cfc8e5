// The machine itself.
import {Certificates} from "../access/certificates"
import {any, api, hasStatus, type Schema, target, url} from "../api"
import {drain, resume} from "../cluster/actions"
import {clock, size, span} from "../format"
import {changed, isCluster, may, nodes, seesNode, state} from "../state"
import {Charts} from "../ui/charts"
import {type Command, Commands, offered} from "../ui/commands"
import {dialog} from "../ui/dialog"
import {refresh, useEvents, useLoad} from "../ui/hooks"
import {say} from "../ui/notes"
import {Await, Facts, Head, Section} from "../ui/parts"
import {Problems} from "../ui/remedy"
import {memoryUsage} from "../vm/overview"
import {DriverVMs} from "./drivers"
import {installShown, mirrorBootDisk, replaceBootDisk} from "./install"
import {describeLiveStart, restartLive} from "./live"
import {ownFacts} from "./own"
import {PCI} from "./pci"
import {readSignature, Security, signatureField} from "./security"
import {Services} from "./services"
import {editSettings} from "./settings"
import {Upgrade} from "./upgrade"
import {USB} from "./usb"

const lacksBootDisk = (health?: Schema["Health"]): boolean =>
	!!health?.details?.some(p => p.kind === "boot-disk" && p.severity === "critical")

const Health = ({health}: {health: Schema["Health"]}) => (
	<Section title="Health">
		{health.ok ? (
			<p class="good">There are no problems.</p>
		) : health.problems.length ? (
			<Problems health={health} node={target.node} />
		) : (
			<p class="wrong">The node has problems.</p>
		)}
	</Section>
)

// HealthView is all that the role monitor sees of a node.
export function HealthView() {
	return (
		<Await from={useLoad(() => api("GET /v1/health"), [], 10_000)}>
			{health => (
				<>
					<Health health={health} />
					<p>
						Metrics for Prometheus are at <a href={url("GET /metrics")}>/metrics</a>.
					</p>
				</>
			)}
		</Await>
	)
}

const turn = (route: "POST /v1/node/restart" | "POST /v1/node/poweroff", yes: string) =>
	dialog({
		title: `${yes} ${state.node?.name}?`,
		yes,
		danger: true,
		values: {refused: false, force: false},
		body: f => (
			<>
				<p>The VMs shut down first, in reverse start order. Each is stopped after its shutdown timeout.</p>
				{f.values.refused && f.check("force", "Also if its disk has the only current copy of a volume")}
			</>
		),
		submit: (v, f) =>
			api(route, {query: {force: v.force || undefined}, version: any}).catch(e => {
				if (hasStatus(e, 409)) f.set({refused: true})
				throw e
			}),
	})

const update = () =>
	dialog({
		title: `Update ${state.node?.name}`,
		yes: "Upload",
		values: {files: [] as File[], signature: [] as File[]},
		body: f => (
			<>
				{f.files("files", "Image of Ringo", {
					help: "The node starts it at its next restart, also a live one, and keeps it if it runs well.",
				})}
				{signatureField(f, state.node)}
			</>
		),
		async submit(v) {
			await api("POST /v1/node/update", {body: v.files[0]!, signature: await readSignature(v.signature)})
			changed("polled")
			say("The image is in place. Restart the node to run it.")
		},
	})

function Overcommit({
	node: {
		memory: {free, overcommit: o},
		load: {dynamic},
	},
}: {
	node: Schema["Node"]
}) {
	const left = (all: number, used = 0) => all > 0 && `${size(all)}, ${size(Math.max(0, all - used))} free`
	return o ? (
		<Section title="Dynamic memory">
			<Facts
				list={[
					["Free memory", `${size(free)}, of which dynamic VMs have ${size(o.lent)} and want ${size(o.wanted)}`],
					...memoryUsage(dynamic),
					["Swap", left(o.swap, dynamic?.["swap-backing"]) || "none"],
					["May be unbacked", left(o["unbacked-limit"], dynamic?.unbacked)],
				]}
			/>
		</Section>
	) : null
}

export function nodeCommands(): Command[] {
	const n = state.node
	const member = isCluster() ? nodes().find(m => m.name === n?.name) : undefined
	return offered<Command>([
		n?.stateless && {label: "Install on a disk", run: installShown},
		n?.["single-boot-disk"] && {label: "Mirror the boot disk", run: mirrorBootDisk},
		lacksBootDisk(n?.health) && {label: "Replace a boot disk", run: replaceBootDisk},
		member && !member.away && {label: "Enter maintenance mode", run: () => drain(member).finally(refresh)},
		member?.away && {label: "Exit maintenance mode", run: () => resume(member).finally(refresh)},
		{label: "Edit ringo.yaml", run: editSettings},
		{label: "Update", run: update},
		{label: "Restart", run: () => turn("POST /v1/node/restart", "Restart")},
		{label: "Restart live", run: restartLive},
		{label: "Power off", run: () => turn("POST /v1/node/poweroff", "Power off")},
	])
}

export function NodeView() {
	const n = useLoad(() => api("GET /v1/node"), [useEvents("polled")]).data ?? state.node
	return (
		n && (
			<>
				<Head title={n.name}>
					<Commands all={nodeCommands()} />
				</Head>
				<Upgrade node={n} />
				<div class="columns">
					<Section title="Machine">
						<Facts
							list={[
								["Server", n.machine.model],
								["Serial number", n.machine.serial],
								["Processor", `${n.machine.cpus} × ${n.machine.processor}`],
								["Memory", size(n.machine.memory)],
								["Nested virtualization", n.machine.nested?.length ? "offered" : "not offered"],
								["Memory for VMs", `${size(n.memory.total)}, ${size(n.memory.free)} free`],
								["Held by VMs that did not stop in time", n.memory.held > 0 && size(n.memory.held)],
								...ownFacts(n),
								["Uptime", span(n.uptime)],
								["Clock", clock(n.time)],
								["Ringo", n.software],
								["Live restart", describeLiveStart(n["live-start"])],
								["UPS", n.ups],
							]}
						/>
					</Section>
					<Health health={n.health} />
				</div>
				<Charts cpus={n.machine["guest-cpus"]} memory={n.memory.total} />
				<Overcommit node={n} />
				{seesNode() && (
					<>
						{may("administer") && <Services />}
						<Security node={n} />
						<DriverVMs />
						<PCI />
						<USB />
						<Certificates />
						<Section title="Support and API">
							<p>
								<a href={url("GET /v1/node/report")} target="_blank" rel="noopener">
									Report about this machine
								</a>
								, to send when something does not work.
							</p>
							<p>
								The API is described at <a href="/v1/openapi.json">/v1/openapi.json</a>. Metrics for Prometheus are at{" "}
								<a href={url("GET /metrics")}>/metrics</a>.
							</p>
						</Section>
					</>
				)}
			</>
		)
	)
}
