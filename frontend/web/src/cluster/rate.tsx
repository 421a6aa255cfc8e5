// The limit that all migrations share.
import {MiB} from "../format"
import {readNodeKey, storeNodeKey} from "../node/nodekey"
import {dialog} from "../ui/dialog"

// bytesOf reads a size as ringo.yaml spells it, such as 500M or 1.5 GiB.
function bytesOf(text: string): number {
	const [, number = "0", unit = ""] = /^\s*([\d.]+)\s*([KMGT]?)/i.exec(text) ?? []
	return +number * 1024 ** (unit ? "KMGT".indexOf(unit.toUpperCase()) + 1 : 0)
}

export async function limitMigrations(): Promise<void> {
	await dialog({
		title: "Bandwidth of migrations",
		yes: "Save",
		values: {rate: bytesOf(await readNodeKey("migration-rate"))},
		body: f =>
			f.size("rate", "Limit per second", MiB, {
				unit: MiB,
				placeholder: "no limit",
				field: "migration-rate",
				help: "All migrations of the cluster share it equally, also those of drains and balancing. Running ones follow at once.",
			}),
		submit: ({rate}) => storeNodeKey("migration-rate", rate ? `${Math.round(rate / MiB)}M` : ""),
	})
}
