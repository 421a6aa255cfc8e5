// The further disks of a VM that is being created.
import type {Schema} from "../api"
import {Form} from "../ui/form"
import {Button} from "../ui/parts"

export type NewDisk = Required<Pick<Schema["NewDisk"], "size" | "pool">>

const most = 16

interface Props {
	disks: NewDisk[]
	pools: string[]
	first: NewDisk // what a disk has when it is added
	set(disks: NewDisk[]): void
}

export function NewDisks({disks, pools, first, set}: Props) {
	return (
		<>
			{disks.map((disk, i) => {
				const f = new Form(disk, change => set(disks.with(i, {...disk, ...change})))
				return (
					<div class="pair">
						{f.select("pool", `Pool of further disk ${i + 1}`, pools, {required: true})}
						{f.size("size", `Size of further disk ${i + 1}`, 4096, {required: true})}
					</div>
				)
			})}
			<span class="buttons between">
				<Button disabled={!pools.length || disks.length >= most} run={() => set([...disks, first])}>
					Add a disk
				</Button>
				{disks.length > 0 && <Button run={() => set(disks.slice(0, -1))}>Remove further disk {disks.length}</Button>}
			</span>
		</>
	)
}
