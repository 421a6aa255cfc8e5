// A VM whose node does not answer: what the cluster knows of it, and what can be done.
import {api, type Schema, serving} from "../api"
import {size, to} from "../format"
import {may} from "../state"
import {useLoad} from "../ui/hooks"
import {Admin, Button, Buttons, Facts, Head, Section, Status, Table, Tags, Wrong} from "../ui/parts"
import {diskName, nicPort, sourceOf} from "./devices"
import {bootOf} from "./hardware"
import {stopWaiting} from "./power"
import {recover} from "./recover"

type VM = Schema["ClusterVM"]

function outlook(vm: VM, unrecoverable?: string): string {
	if (vm.protected) return "If the node stays away, the cluster restarts the VM on another."
	if (unrecoverable)
		return `No other node can take it over: ${unrecoverable}. Wait for the node, or restore a backup under its name.`
	if (vm.template) return "You can still make VMs from it, or move it to another node."
	return "It has no HA, so it stays down until the node is back, or until you start it on another node."
}

function Definition({d}: {d: Schema["Definition"]}) {
	const disks = d.disks ?? []
	return (
		<div class="columns">
			<Section title="Summary">
				<Facts
					list={[
						["vCPUs", d.vcpus],
						["Memory", size(d.memory)],
						["Boot", !!d.machine && bootOf(d)],
						["Networks", d.nics?.map(nicPort).join(", ")],
						["Notes", d.notes],
					]}
				/>
			</Section>
			{disks.length > 0 && (
				<Section title="Disks">
					<Table head={["Disk", "Source"]} rows={disks.map((disk, i) => [diskName(disks, i), sourceOf(disk)])} />
				</Section>
			)}
		</div>
	)
}

// BackupLinks leads to the VM's backups on each target, from which another node can restore it.
function BackupLinks({vm}: {vm: string}) {
	const targets = useLoad(() => api("GET /v1/backup-targets", {node: serving})).data ?? []
	return targets.map(({name = ""}) => (
		<a class="button" href={to("backups", name, vm)}>
			Restore from {name}
		</a>
	))
}

export function LostVM({vm}: {vm: VM}) {
	// The page may show the lost node itself.
	const name = vm.id ? `id:${vm.id}` : vm.name
	const {data, error} = useLoad(() => api("GET /v1/vms/{name}", {name, node: serving}), [name])
	return (
		<>
			<Head title={vm.name}>
				<Status vm={vm} />
				<span>
					<Tags tags={vm.tags} />
				</span>
			</Head>
			<p class="failure" role="alert">
				Its node {vm.node} does not answer{!vm.template && ", so it is not known whether the VM runs"}.{" "}
				{(data || error) && outlook(vm, data?.unrecoverable)}
			</p>
			<Buttons>
				{vm.protected && may("power") && <Button run={() => stopWaiting({name: vm.name})}>Stop</Button>}
				{!vm.protected && data && !data.unrecoverable && (
					<Admin run={() => recover(vm)}>{vm.template ? "Move to another node" : "Start on another node"}</Admin>
				)}
				{!vm.protected && may("administer") && <BackupLinks vm={vm.name} />}
			</Buttons>
			{data ? <Definition d={data.definition} /> : <Wrong>{error?.message}</Wrong>}
		</>
	)
}
