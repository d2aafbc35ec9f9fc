// What Python draws of a run (`drawing` in analysis/summary/lanes). Times are µs; lanes and reigns are places in lists.

export type Role = 'leads' | 'follows' | 'campaigns' | 'serves' | 'none';
export type Part = [lane: number, role: Role, condition: string, reign: number, from: number, to: number];
export type Reign = [lane: number, from: number, to: number];
export type Strike = [fault: number, what: string, lanes: number[], from: number, to: number];
/** A moment worth a closer look: where its glass stands (below the lanes is the store), what it shows, and whose leadership it is about. */
export type Moment = [row: number, at: number, from: number, to: number, title: string, reign: number];
export type Message = [
  source: string, target: string, type: string, words: string, outcome: string,
  sent: number, arrived: number, fields: Record<string, unknown>, cause: number | string | null,
];

export interface Drawing {
  end: number;
  digest: string;
  nodes: string[];
  contenders: number;
  resources: string[];
  reigns: Reign[];
  parts: Part[];
  owners: [reign: number, from: number][];
  faults: Strike[];
  losses: [from: number, to: number][];
  two_leaders: [from: number, to: number][];
  stale: [lane: number, at: number][];
  refused: [lane: number, at: number][];
  harms: [at: number, what: string][];
  moments: Moment[];
}

export const HUES = 6;
export const hue = (reign: number) => (reign < 0 ? 'var(--quiet)' : `var(--hue${reign % HUES})`);
export const onHue = (reign: number) => `var(--on${reign % HUES})`;

/** A length of time for a sentence, as `spoken` in analysis/summary/narrative.py says it. */
export function spoken(us: number): string {
  const s = us / 1e6;
  if (s < 0.0995) return `${s < 0.0095 ? +(s * 1000).toPrecision(2) : Math.round(s * 1000)} ms`;
  return `${s.toFixed(s < 0.995 ? 2 : s < 99.95 ? 1 : 0)} s`;
}

export const counted = (n: number, thing: string) => `${n.toLocaleString('en')} ${thing}${n === 1 ? '' : 's'}`;
