// The geometry of the lanes: nodes from top to bottom, time from left to right.
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { Drawing } from './drawing';

export interface Row { name: string; kind: 'node' | 'server' | 'store'; y: number; height: number; mid: number }
export interface Layout {
  end: number; width: number; height: number; left: number; top: number; bottom: number; rows: Row[]; narrow: boolean;
  x(us: number): number;
  at(x: number): number;
  /** Return the lane of the contender at a y coordinate, or -1. */
  lane(y: number): number;
}

const HEIGHT = { node: 48, server: 18, store: 30 };
const CHARACTER_WIDTH = 8; // of the name of a node, in pixels
const MANY_NODES = 9; // with this many contenders, lanes are low and faults have no labels

/** Return the room that the names of nodes need to the left of their lanes. */
export const widthOfNames = (names: string[]) => 12 + CHARACTER_WIDTH * Math.max(...names.map((name) => name.length));

export function layout(drawing: Drawing, width: number): Layout {
  const narrow = width < 560, right = narrow ? 4 : 12, top = 32;
  const names = [...drawing.nodes, ...drawing.resources.slice(0, 1)];
  const left = Math.max(narrow ? 30 : 52, widthOfNames(names));
  const rows: Row[] = [];
  let y = top;
  names.forEach((name, i) => {
    const kind = i < drawing.contenders ? 'node' : i < drawing.nodes.length ? 'server' : 'store';
    if (i && kind !== rows[i - 1].kind) y += 6;
    const height = kind === 'node' && drawing.contenders >= MANY_NODES ? 26 : HEIGHT[kind];
    rows.push({ name, kind, y, height, mid: y + (height === HEIGHT.node ? 30 : height / 2) });
    y += height;
  });
  const scale = (width - left - right) / drawing.end;
  return {
    end: drawing.end, width, left, top, rows, narrow, bottom: y, height: y + 24,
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

/** Return round tick values, at most about `maxCount`. */
export function ticks(from: number, to: number, maxCount: number): number[] {
  const rough = (to - from) / maxCount, power = 10 ** Math.floor(Math.log10(rough));
  const step = [1, 2, 5, 10].map((factor) => factor * power).find((candidate) => candidate >= rough)!;
  const first = Math.ceil(from / step);
  return Array.from({ length: Math.floor(to / step) - first + 1 }, (_, i) => (first + i) * step);
}
