// The types of what TypeScript uses of static/format.js.

export function size(bytes: number): string
export function percent(n: number): string
export function clock(time: string | number): string
