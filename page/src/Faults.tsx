// Faults, drawn as frames around the lanes that they affect.
import type { Drawing } from './drawing';
import { formatDuration, formatPeriod } from './drawing';
import { type Layout, fitting } from './layout';

export interface FaultSpan { lanes: number[]; from: number; to: number; what: string; brief?: string; missed?: boolean; isSelected?: boolean }

/** The width in pixels that the button to remove a selected fault takes at its end. */
const BUTTON = 20;
/** The width in pixels that a label leaves free in its frame. */
const PADDING = 18;

/** Group adjacent lanes, so that they share one frame. */
export function groups(lanes: number[]): [first: number, last: number][] {
  const ranges: [number, number][] = [];
  for (const lane of [...lanes].sort((a, b) => a - b)) {
    const last = ranges.at(-1);
    if (last && last[1] === lane - 1) last[1] = lane;
    else ranges.push([lane, lane]);
  }
  return ranges;
}

export const overlaps = (one: FaultSpan, other: FaultSpan) => one.from < other.to && one.to > other.from && one.lanes.some((lane) => other.lanes.includes(lane));

/** Return whether one of two overlapping spans is drawn around the other. */
const isAround = (all: FaultSpan[], outer: FaultSpan, inner: FaultSpan) =>
  outer.from < inner.from || (outer.from === inner.from && all.indexOf(outer) < all.indexOf(inner));

/** Return the longest label of a span that fits beside the `others` on one lane. */
function labelOf(g: Layout, all: FaultSpan[], span: FaultSpan, others: FaultSpan[]): string {
  const x = g.x(span.from), outer = others.filter((other) => isAround(all, other, span));
  const later = others.filter((other) => !outer.includes(other)).map((other) => g.x(other.from));
  const buttons = [span, ...others].filter(({ isSelected }) => isSelected).map(({ to }) => g.x(to) - BUTTON + 4);
  const room = Math.min(g.x(span.to), ...later, ...buttons) - x - PADDING;
  // The end of the run is not the end of a fault, so one that lasts until then shows no duration.
  const texts = [...(span.to < g.end ? [`${span.what} ${formatDuration(span.to - span.from)}`] : []), span.what, ...(span.brief ? [span.brief] : [])];
  // A fault that begins with this one, or just before it, has no room for a label of its own.
  const shared = outer.filter(({ what, from }) => !fitting([what], x - g.x(from) - PADDING)).map(({ what }) => what);
  if (shared.length) texts.unshift([...new Set([...shared, span.what])].join(', '));
  // The end of a fault that is drawn later would strike out a label, so a shorter one is preferred.
  const ends = others.filter((other) => all.indexOf(other) > all.indexOf(span)).map(({ to }) => g.x(to) - x);
  return fitting(texts, Math.min(room, ...ends.map((end) => end - 10))) ?? fitting(texts, room) ?? '';
}

export interface Frame { x: number; w: number; y: number; h: number; label: string; labelY: number }

/** Return the frames of a span. Each has its label on its first lane. */
export function frames(g: Layout, all: FaultSpan[], span: FaultSpan): Frame[] {
  const others = all.filter((other) => other !== span && overlaps(other, span));
  const depth = Math.min(3, others.filter((other) => isAround(all, other, span)).length);
  const x = g.x(span.from), w = Math.max(3, g.x(span.to) - x);
  return groups(span.lanes).map(([first, last]) => {
    const top = g.rows[first], low = g.rows[last], tall = top.height > 30;
    return {
      x, w, y: top.y + 2 + 3 * depth, h: low.y + low.height - top.y - 4 - 6 * depth, labelY: top.y + 15,
      label: tall ? labelOf(g, all, span, others.filter(({ lanes }) => lanes.includes(first))) : '',
    };
  });
}

/** Faults that cannot be edited, as in a report. */
export function FixedFaults({ g, drawing }: { g: Layout; drawing: Drawing }) {
  const all = drawing.faults.map(([, what, , lanes, from, to]) => ({ what, lanes, from, to }));
  return <>{all.map((span, i) => <FixedFault key={i} g={g} all={all} span={span} />)}</>;
}

export function FixedFault({ g, all, span }: { g: Layout; all: FaultSpan[]; span: FaultSpan }) {
  return <>{frames(g, all, span).map(({ x, w, y, h, label, labelY }) => (
    <g class="fault fixed" key={y}>
      <title>{`${span.what} ${formatPeriod(span.from, span.to, g.timeOfDay)}`}</title>
      <rect class="frame" x={x} width={w} y={y} height={h} rx={Math.min(8, w / 2)} />
      {label && <text x={x + 9} y={labelY}>{label}</text>}
    </g>
  ))}</>;
}
