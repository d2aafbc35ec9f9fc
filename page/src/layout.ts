// The geometry of the lanes: nodes from top to bottom, time from left to right.
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { type Drawing, type Fault, formatInstant } from './drawing';

export interface Row { name: string; kind: 'node' | 'server' | 'store'; y: number; height: number; mid: number }
/** A row below the lanes for a fault that the user has described, with each of its occurrences. */
export interface Caption { description: string; y: number; occurrences: Fault[] }
/** A period with its labels, the most complete first. */
export interface Band { from: number; to: number; labels: string[] }
/** A row below the lanes for one kind of harm. Below them, it does not move the lanes when it comes and goes in `play`. */
export interface HarmRow { kind: 'split-brain' | 'anomaly'; y: number; bands: Band[] }
export interface Layout {
  end: number; width: number; height: number; left: number; top: number; bottom: number; rows: Row[]; narrow: boolean;
  harms: HarmRow[]; captions: Caption[]; timeOfDay: number | null;
  /** Whether the names stand above their lanes, because they are too long to stand beside them. */
  namesAbove: boolean;
  x(us: number): number;
  at(x: number): number;
  /** Return the lane of the contender at a y coordinate, or -1. */
  lane(y: number): number;
}

const HEIGHT = { node: 48, server: 18, store: 30, name: 16, harm: 21, caption: 26 };
const MANY_NODES = 9; // with this many contenders, lanes are low and faults have no labels

const ruler = document.createElement('canvas').getContext('2d')!;

/** Return the width of a label in pixels. The font is that of lanes.css. */
export function textWidth(text: string, size = 11, weight = 600): number {
  ruler.font = `${weight} ${size}px Inter, system-ui, sans-serif`;
  return ruler.measureText(text).width;
}

/** Return the text, cut with an ellipsis if it is wider than `room`. */
export function shortened(text: string, room: number, size?: number): string {
  if (textWidth(text, size) <= room) return text;
  const characters = [...text].slice(0, room);
  while (characters.length && textWidth(`${characters.join('')}…`, size) > room) characters.pop();
  return `${characters.join('')}…`;
}

/** Return the first of the labels that fits into `room` pixels, if any. */
export const fitting = (labels: string[], room: number, size?: number, weight?: number) => labels.find((label) => textWidth(label, size, weight) < room);

/** Return the margin to the left of the lanes. Names that would take a quarter of the width go above their lanes. */
export function margin(names: string[], width: number): { left: number; namesAbove: boolean } {
  const needed = 12 + Math.max(...names.map((name) => textWidth(name, 12)));
  if (needed > width / 4) return { left: 4, namesAbove: true };
  return { left: Math.max(width < 560 ? 30 : 52, Math.ceil(needed)), namesAbove: false };
}

function harmsOf({ split_brain, stale, anomalies }: Drawing): Omit<HarmRow, 'y'>[] {
  const harms: Omit<HarmRow, 'y'>[] = [];
  if (split_brain.length) {
    harms.push({ kind: 'split-brain', bands: split_brain.map(([from, to, lasted]) => ({ from, to, labels: [`split brain ${lasted}`, 'split brain'] })) });
  }
  // Only the first occurrence of these is marked, since there may be good times between it and the last.
  if (stale.length) anomalies = [[stale[0][1], 'stale writes'], ...anomalies];
  for (const [at, what] of anomalies) harms.push({ kind: 'anomaly', bands: [{ from: at, to: at, labels: [what] }] });
  return harms;
}

export function layout(drawing: Drawing, width: number): Layout {
  const narrow = width < 560, right = narrow ? 4 : 12, top = 32;
  // Unlike a name that the user chose, the default one does not say what the lane is.
  const names = [...drawing.nodes, ...drawing.resources.slice(0, 1).map((name) => (name === 'r1' ? 'store r1' : name))];
  const { left, namesAbove } = margin(names, width);
  const rows: Row[] = [];
  let y = top;
  names.forEach((name, i) => {
    const kind = i < drawing.contenders ? 'node' : i < drawing.nodes.length ? 'server' : 'store';
    if (i && kind !== rows[i - 1].kind) y += 6;
    if (namesAbove) y += HEIGHT.name;
    const height = kind === 'node' && drawing.contenders >= MANY_NODES ? 26 : HEIGHT[kind];
    rows.push({ name, kind, y, height, mid: y + (height === HEIGHT.node ? 30 : height / 2) });
    y += height;
  });
  const harms = harmsOf(drawing).map((harm, i) => ({ ...harm, y: y + 2 + i * HEIGHT.harm }));
  y += harms.length * HEIGHT.harm;
  const captions = new Map<number, Caption>();
  for (const fault of drawing.faults) {
    const [number, , description] = fault;
    if (description && !captions.has(number)) {
      captions.set(number, { description, y, occurrences: [] });
      y += HEIGHT.caption;
    }
    captions.get(number)?.occurrences.push(fault);
  }
  const scale = (width - left - right) / drawing.end;
  return {
    end: drawing.end, width, left, top, rows, narrow, bottom: y, height: y + 24,
    harms, captions: [...captions.values()], timeOfDay: drawing.time_of_day, namesAbove,
    x: (us) => left + us * scale,
    at: (x) => (x - left) / scale,
    lane: (py) => rows.findIndex((row) => row.kind === 'node' && py >= row.y && py < row.y + row.height),
  };
}

/** Return a `ref` for an element, and the element's width, which is 0 until it has been measured. */
export function useWidth() {
  const ref = useRef<HTMLDivElement>(null), [width, set] = useState(0);
  useLayoutEffect(() => {
    const observer = new ResizeObserver(([entry]) => set(Math.floor(entry.contentRect.width)));
    observer.observe(ref.current!);
    return () => observer.disconnect();
  }, []);
  return [ref, width] as const;
}

const decimalStep = (rough: number) => [1, 2, 5, 10].map((factor) => factor * 10 ** Math.floor(Math.log10(rough))).find((step) => step >= rough)!;

function multiples(from: number, to: number, step: number): number[] {
  const first = Math.ceil(from / step);
  return Array.from({ length: Math.floor(to / step) - first + 1 }, (_, i) => (first + i) * step);
}

/** Return round tick values, at most about `maxCount`. */
export const ticks = (from: number, to: number, maxCount: number) => multiples(from, to, decimalStep((to - from) / maxCount));

const HOUR = 3600e6;
const CLOCK_STEPS = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600].map((seconds) => seconds * 1e6);

/** Return ticks at round times of day, each with its label, at most about `maxCount`. */
export function clockTicks(from: number, to: number, maxCount: number, timeOfDay: number): [at: number, label: string][] {
  const rough = (to - from) / maxCount;
  let step = CLOCK_STEPS.find((each) => each >= rough) ?? HOUR * decimalStep(rough / HOUR);
  if (rough < 0.5e6) step = decimalStep(Math.max(rough, 1000));
  const decimals = Math.max(0, 6 - Math.floor(Math.log10(step)));
  return multiples(timeOfDay + from, timeOfDay + to, step).map((time) => [time - timeOfDay, formatInstant(time - timeOfDay, timeOfDay, decimals)]);
}
