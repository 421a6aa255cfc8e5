// The types of what TypeScript uses of static/plot.js.

export function svg(tag: string, props: Record<string, string | number>): SVGElement
export function pointAt(picture: SVGElement, samples: () => number, pointed: (sample: number | null) => void): void
