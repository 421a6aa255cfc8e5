// The further disks of a VM that is being created.
import type {Schema} from "../api"
import {GiB} from "../format"
import {Form} from "../ui/form"
import {Button} from "../ui/parts"

export type NewDisk = Required<Pick<Schema["NewDisk"], "size" | "pool">>

const most = 16

interface Props {
	disks: NewDisk[]
	pools: string[]
	home: string // the pool of the first disk
	set(disks: NewDisk[]): void
}

export function NewDisks({disks, pools, home, set}: Props) {
	return (
		<>
			{disks.map((disk, i) => {
				const f = new Form(disk, change => set(disks.with(i, {...disk, ...change})))
				return (
					<div class="pair">
						{f.select("pool", `Pool of disk ${i + 1}`, pools, {required: true})}
						{f.size("size", `Size of disk ${i + 1}`, 4096, {required: true})}
					</div>
				)
			})}
			<span class="buttons between">
				<Button
					disabled={!pools.length || disks.length >= most}
					run={() => set([...disks, {size: 32 * GiB, pool: home}])}
				>
					Add a disk
				</Button>
				{disks.length > 0 && <Button run={() => set(disks.slice(0, -1))}>Remove disk {disks.length}</Button>}
			</span>
		</>
	)
}
