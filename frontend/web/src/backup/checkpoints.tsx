// The checkpoints that other backup programs have left of a VM.
import {api, type Schema} from "../api"
import {moment} from "../format"
import {useEvents, useLoad} from "../ui/hooks"
import {Admin, Hint, Section, Table} from "../ui/parts"
import {removeSnapshot} from "../vm/snapshots"

// Checkpoints shows nothing for a VM that has none.
export function Checkpoints({vm}: {vm: Schema["VM"]}) {
	const {name} = vm
	const snapshots = useLoad(() => api("GET /v1/vms/{name}/snapshots", {name}), [useEvents("changed")], 10_000)
	const all = snapshots.data?.filter(s => s.checkpoint) ?? []
	if (all.length === 0) return null
	return (
		<Section title="Checkpoints of other backup programs">
			<Hint>
				Each is the base of a program's next incremental backup by NBD, and holds space in the pool for what the VM
				overwrites. Without it, that backup reads the whole disks.
			</Hint>
			<Table
				head={["Name", "Description", "Taken", "Expires", ""]}
				none="No checkpoints"
				rows={all.map(s => [
					s.name,
					<span class="long">{s.notes}</span>,
					<time>{moment(s.made)}</time>,
					s.expires && <time>{moment(s.expires)}</time>,
					<Admin label={`Delete ${s.name}`} run={() => removeSnapshot(vm, s.name).then(snapshots.reload)}>
						Delete
					</Admin>,
				])}
			/>
		</Section>
	)
}
