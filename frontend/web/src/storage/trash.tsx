// The trash of the node's pools: deleted and shrunk volumes that can be restored.
import {api, hasStatus, inPool, type Schema} from "../api"
import {moment, size} from "../format"
import {dialog} from "../ui/dialog"
import {useEvents, useLoad} from "../ui/hooks"
import {say} from "../ui/notes"
import {Admin, Await, Hint, Section, Table} from "../ui/parts"

function restore(x: Schema["Trashed"]) {
	const {pool, volume} = inPool(x.name)
	return dialog({
		// A volume that was shrunk still has its name.
		title: `Restore ${x.name}`,
		yes: "Restore",
		values: {name: x.shrunk ? `${volume}-whole` : volume},
		body: f =>
			f.text("name", "Name", {
				required: true,
				maxLength: 63,
				help: x.shrunk ? "It becomes a new volume, with all that it had before the shrink." : undefined,
			}),
		submit: ({name}) =>
			api("POST /v1/trash/{pool}/{volume}/restore", {...inPool(x.id), body: {name: `${pool}/${name}`}}).then(v =>
				say(`${v.name} is restored.`),
			),
	})
}

export function Trash() {
	const trash = useLoad(() => api("GET /v1/trash"), [useEvents("changed")])
	return (
		<Section title="Trash" look="trash">
			{hasStatus(trash.error, 404) ? (
				<p class="none">This node's version of Ringo has no trash.</p>
			) : (
				<Await from={trash}>
					{all => (
						<>
							<Table
								head={["Volume", "Was", "Size", "Used", "Kept until", ""]}
								none="The trash is empty."
								rows={all.map(x => [
									x.name,
									x.shrunk ? "shrunk" : "deleted",
									size(x.size),
									size(x.used),
									<time dateTime={x.expires}>{moment(x.expires).slice(0, -3)}</time>,
									<Admin run={() => restore(x)}>Restore</Admin>,
								])}
							/>
							{all.length > 0 && <Hint>A volume is removed earlier if its pool needs the space.</Hint>}
						</>
					)}
				</Await>
			)}
		</Section>
	)
}

// MissingVolume marks a volume that a VM names and no pool has, and offers to restore it from the trash.
export function MissingVolume({name}: {name: string}) {
	const trashed = useLoad(() => api("GET /v1/trash"), [useEvents("changed")]).data?.find(
		x => x.name === name && !x.shrunk,
	)
	return (
		<div class="wrong">
			{trashed ? (
				<>
					It is in the trash.{" "}
					<Admin look="quiet" label={`Restore ${name}`} run={() => restore(trashed)}>
						Restore
					</Admin>
				</>
			) : (
				"It does not exist, or its pool cannot be used."
			)}
		</div>
	)
}
