// The geometry of the lanes: nodes from top to bottom, time from left to right.
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { type Drawing, type Fault, formatInstant } from './drawing';

export interface Row { name: string; kind: 'node' | 'server' | 'store'; y: number; height: number; mid: number }
/** A row below the lanes for a fault that the user has described, with each of its occurrences. */
export interface Caption { description: string; y: number; occurrences: Fault[] }
/** A period with its labels, the most complete first. */
export interface Band { from: number; to: number; labels: string[] }
/** A row for one kind of harm, with the time of each occurrence. */
export interface HarmRow { what: string; times: number[]; mid: number; label: { x: number; mid: number } }
/**
 * The lane of whoever was harmed, or of a client that a fault names. That of the store begins with its row in `rows`,
 * and harm without a victim has a lane without a name. These lanes come last, so that the others stay in place in `play`.
 */
export interface VictimLane { name: string; members: string[]; y: number; height: number; mid: number; harms: HarmRow[]; cuts: Band[] }
export interface Layout {
  end: number; width: number; height: number; left: number; top: number; bottom: number; rows: Row[]; narrow: boolean;
  victims: VictimLane[]; splitBrainY: number; captions: Caption[]; timeOfDay: number | null;
  /** Whether the names stand above their lanes, because they are too long to stand beside them. */
  namesAbove: boolean;
  x(us: number): number;
  at(x: number): number;
  /** Return the lane of the contender at a y coordinate, or -1. */
  lane(y: number): number;
}

const HEIGHT = { node: 48, server: 18, store: 30, name: 16, harm: 21, label: 14, caption: 26 };
const MANY_CLIENTS = 7; // this many clients share one lane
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

type Victim = Pick<VictimLane, 'name' | 'members'>;

/** Return who gets a `VictimLane`, in order. The first is the store, if there is one. */
function victimsOf({ resources, clients, client_cuts, stale, refused, anomalies }: Drawing): Victim[] {
  const affected = new Set([...client_cuts.map(([client]) => client), ...[...stale, ...refused, ...anomalies].map(([, , name]) => name)]);
  // Unlike a name that the user chose, a default one does not say what the lane is.
  const alone = (name: string) => ({ name: name.replace(/^r1$/, 'store $&').replace(/^c\d+$/, 'client $&'), members: [name] });
  const shown = clients.filter((name) => affected.has(name));
  const others = [...affected].filter((name) => !clients.includes(name) && name !== resources[0]);
  return [
    ...resources.slice(0, 1).map(alone),
    ...(shown.length < MANY_CLIENTS ? shown.map(alone) : [{ name: `${shown.length} clients`, members: shown }]),
    ...others.sort((a, b) => Number(!a) - Number(!b)).map(alone),
  ];
}

/** Return the times of each kind of harm to a victim. The stale writes to a client are shown only as lines. */
function harmsOf({ stale, anomalies, clients }: Drawing, { members }: Victim): Map<string, number[]> {
  const writes = stale.filter(([, , target]) => !clients.includes(target)).map(([, at, target]) => [at, 'stale writes', target] as const);
  const harms = new Map<string, number[]>();
  for (const [at, what, victim] of [...writes, ...anomalies]) {
    if (!members.includes(victim)) continue;
    if (!harms.has(what)) harms.set(what, []);
    harms.get(what)!.push(at);
  }
  for (const times of harms.values()) times.sort((a, b) => a - b);
  return harms;
}

/** Return the periods in which a client was cut off from some nodes. A lane that clients share shows them only if they are the same for all. */
function cutsOf({ client_cuts, end }: Drawing, { members }: Victim): Band[] {
  const [changes, ...others] = members.map((name) => client_cuts.filter(([client]) => client === name).map(([, from, peers]) => ({ from, peers })));
  if (others.some((other) => JSON.stringify(other) !== JSON.stringify(changes))) return [];
  return changes.flatMap(({ from, peers }, i) => {
    const to = changes[i + 1]?.from ?? end;
    return peers.length && to > from ? [{ from, to, labels: [`cannot reach ${peers.join(', ')}`, 'partitioned'] }] : [];
  });
}

export function layout(drawing: Drawing, width: number): Layout {
  const narrow = width < 560, right = narrow ? 4 : 12, top = 32;
  const affected = victimsOf(drawing), hasStore = drawing.resources.length > 0;
  const names = hasStore ? [...drawing.nodes, affected[0].name] : drawing.nodes;
  const { left, namesAbove } = margin([...names, ...affected.map(({ name }) => name)], width);
  const scale = (width - left - right) / drawing.end, x = (us: number) => left + Math.min(us, drawing.end) * scale;
  const rows: Row[] = [];
  let y = top;
  names.forEach((name, i) => {
    const kind = i < drawing.contenders ? 'node' : i < drawing.nodes.length ? 'server' : 'store';
    if (i && kind !== rows[i - 1].kind) y += 6;
    let height = kind === 'node' && drawing.contenders >= MANY_NODES ? 26 : HEIGHT[kind];
    // A tall row begins with the labels of its faults. Its name goes below them, next to the lane.
    const isTall = height === HEIGHT.node;
    if (namesAbove && isTall) height += HEIGHT.name;
    else if (namesAbove) y += HEIGHT.name;
    rows.push({ name, kind, y, height, mid: y + (isTall ? height - 18 : height / 2) });
    y += height;
  });
  /** Add a row. Its label stands after the marks or before them, or on a line of its own if it has room on neither side. */
  const harmRow = (what: string, times: number[]): HarmRow => {
    const w = textWidth(what), mid = y + HEIGHT.harm / 2, first = x(times[0]);
    const beside = [x(times.at(-1)!) + 7, first - 7 - w].find((from) => from >= left && from + w <= width - right);
    y += HEIGHT.harm;
    if (beside !== undefined) return { what, times, mid, label: { x: beside, mid } };
    y += HEIGHT.label;
    return { what, times, mid, label: { x: Math.max(0, Math.min(first, width - right - w)), mid: mid + HEIGHT.label + 1 } };
  };
  const victims = affected.map((victim, i): VictimLane => {
    const store = hasStore && i === 0 ? rows.at(-1) : undefined, cuts = cutsOf(drawing, victim);
    if (!store) y += 3;
    const laneTop = store?.y ?? y;
    if (cuts.length) y += HEIGHT.label;
    if (!store && namesAbove && victim.name) y += HEIGHT.name;
    const mid = store?.mid ?? y + HEIGHT.harm / 2;
    const harms = [...harmsOf(drawing, victim)].map(([what, times]) => harmRow(what, times));
    if (!store && !harms.length) y += HEIGHT.harm;
    return { ...victim, y: laneTop, height: y - laneTop, mid, harms, cuts };
  });
  const splitBrainY = y + 4;
  if (drawing.split_brain.length) y += HEIGHT.harm + 2;
  const captions = new Map<number, Caption>();
  for (const fault of drawing.faults) {
    const [number, , description] = fault;
    if (description && !captions.has(number)) {
      captions.set(number, { description, y, occurrences: [] });
      y += HEIGHT.caption;
    }
    captions.get(number)?.occurrences.push(fault);
  }
  return {
    end: drawing.end, width, left, top, rows, narrow, bottom: y, height: y + 24,
    victims, splitBrainY, captions: [...captions.values()], timeOfDay: drawing.time_of_day, namesAbove,
    x,
    at: (px) => (px - left) / scale,
    lane: (py) => rows.findIndex((row) => row.kind === 'node' && py >= row.y && py < row.y + row.height),
  };
}

/** The width in pixels of A4 paper within its margins. */
const PAPER = 680;

/**
 * Return a `ref` for an element, and the element's width, which is 0 until it has been measured.
 * Nothing is measured for printing, and a picture that was laid out for a wide screen would have tiny labels on paper.
 */
export function useWidth() {
  const ref = useRef<HTMLDivElement>(null), [width, set] = useState(0), [isPrinting, setPrinting] = useState(false);
  useLayoutEffect(() => {
    const observer = new ResizeObserver(([entry]) => set(Math.floor(entry.contentRect.width)));
    observer.observe(ref.current!);
    const listening = new AbortController();
    addEventListener('beforeprint', () => setPrinting(true), { signal: listening.signal });
    addEventListener('afterprint', () => setPrinting(false), { signal: listening.signal });
    return () => { observer.disconnect(); listening.abort(); };
  }, []);
  return [ref, isPrinting ? PAPER : width] as const;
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
