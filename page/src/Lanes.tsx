// The lanes of a run. Colour: whose leadership it is. Pattern: the condition of a node. Red: damage.
import type { ComponentChildren } from 'preact';
import { useMemo } from 'preact/hooks';
import { type Drawing, type Moment, type Part, counted, hue, onHue, spoken } from './drawing';
import { type Layout, type Row, layout, ticks, useWidth } from './layout';

interface Props {
  drawing: Drawing;
  fenced?: boolean;
  /** The moment under the magnifier. */
  open?: Moment | null;
  onLook?: (moment: Moment) => void;
  /** What lies on the lanes: faults. */
  over?: (g: Layout) => ComponentChildren;
  onGround?: () => void;
}

export function Lanes({ drawing, fenced, open, onLook, over, onGround }: Props) {
  const [ref, width] = useWidth();
  const g = useMemo(() => (width ? layout(drawing, width) : null), [drawing, width]);
  // What does not change is not drawn again: only faults move with the hand.
  const run = useMemo(() => g && <g aria-hidden="true">
    <Patterns />
    <Axis g={g} end={drawing.end} />
    <Ribbon g={g} drawing={drawing} />
    {open && <rect class="slit" x={g.x(open[2]) - 2} width={g.x(open[3]) - g.x(open[2]) + 4} y={g.top} height={g.height - g.top} fill={hue(open[5])} />}
    <Rain g={g} drawing={drawing} />
    {g.rows.map((row, lane) => (row.kind === 'store' ? <Store key="store" g={g} row={row} drawing={drawing} fenced={fenced} />
      : <Lane key={row.name} g={g} row={row} drawing={drawing} parts={drawing.parts.filter((part) => part[0] === lane)} />))}
  </g>, [g, fenced, open]);
  const glasses = useMemo(() => g && onLook && apart(g, drawing.moments).map((moment) =>
    <Glass key={moment.join()} g={g} moment={moment} drawing={drawing} onLook={onLook} />), [g]);
  const table = useMemo(() => <Spoken drawing={drawing} />, [drawing]);
  return (
    <div class="lanes" ref={ref}>
      {g && (
        <svg width={width} height={g.height} role="group" aria-label="Who led when"
          onPointerDown={(e) => e.target === e.currentTarget && onGround?.()}>
          {run}
          {over?.(g)}
          {glasses}
        </svg>
      )}
      {table}
    </div>
  );
}

export const Patterns = () => (
  <defs>
    <pattern id="partitioned" width="8" height="8" patternUnits="userSpaceOnUse" patternTransform="rotate(45)"><rect width="3.4" height="8" /></pattern>
    <pattern id="paused" width="7" height="8" patternUnits="userSpaceOnUse"><rect width="3" height="8" /></pattern>
  </defs>
);

function Axis({ g, end }: { g: Layout; end: number }) {
  return <>{ticks(0, end, g.narrow ? 4 : 8).map((t) => (
    <g class="axis" key={t}>
      <line x1={g.x(t)} x2={g.x(t)} y1={g.top} y2={g.bottom + 3} />
      <text x={g.x(t)} y={g.bottom + 18} text-anchor={g.x(t) > g.width - 20 ? 'end' : 'middle'}>{+(t / 1e6).toPrecision(6)}{t ? '' : ' s'}</text>
    </g>
  ))}</>;
}

/** Above the lanes, in words: when two led, when nobody did, and what else was damaged. */
function Ribbon({ g, drawing }: { g: Layout; drawing: Drawing }) {
  const bands = [
    ...drawing.losses.map(([from, to]) => ({ kind: 'none', words: 'no leader', from, to })),
    ...drawing.two_leaders.map(([from, to]) => ({ kind: 'two', words: 'two leaders', from, to })),
    ...drawing.harms.map(([at, words]) => ({ kind: 'harm', words, from: at, to: at })),
  ].sort((a, b) => a.from - b.from);
  let free = 0; // how far the ribbon is written on
  return <>{bands.map((band, i) => {
    const { kind, words, from, to } = band, x = g.x(from), w = Math.max(2, g.x(to) - x);
    const length = to > from ? ` ${spoken(to - from)}` : '';
    // Two may lead while neither works: then the shorter one lies on the other, as a line.
    const under = bands.some((each) => each !== band && each.to - each.from > to - from && 2 * (Math.min(to, each.to) - Math.max(from, each.from)) > to - from);
    const next = bands.slice(i + 1).find((each) => each.to > to), room = next ? g.x(next.from) : g.width;
    // With its length if there is room, in the band or beside it.
    const said = under ? undefined : [words + length, words].flatMap((text) => [
      { text, x: x + w / 2, anchor: 'middle', fits: text.length * 6.6 + 10 < w, to: 0 },
      { text, x: x - 5, anchor: 'end', fits: x - 6 - text.length * 6.4 > free, to: 0 },
      { text, x: x + w + 5, anchor: 'start', fits: x + w + 8 + text.length * 6.4 < room && x >= free, to: text.length * 6.4 + 4 },
    ]).find(({ fits }) => fits);
    free = Math.max(free, x + w + 4 + (said?.to ?? 0));
    return (
      <g class={`band ${kind}`} key={kind + from}>
        <title>{words + length}</title>
        {kind !== 'none' && <rect class="tint" x={x} width={w} y={g.top - 6} height={g.bottom - g.top + 6} />}
        <rect class="cap" x={x} width={w} y={under ? g.top - 10 : g.top - 24} height={under ? 3 : 17} rx={Math.min(3, w / 2)} />
        {said && <text class={said.anchor === 'middle' ? '' : 'beside'} x={said.x} y={g.top - 11} text-anchor={said.anchor}>{said.text}</text>}
      </g>
    );
  })}</>;
}

function Lane({ g, row, drawing, parts }: { g: Layout; row: Row; drawing: Drawing; parts: Part[] }) {
  return (
    <g class={`lane ${row.kind}`}>
      <text class="name" x={g.left - 9} y={row.mid + 4} text-anchor="end">{row.name}</text>
      {parts.map((part) => <Stretch key={part[4]} x={g.x(part[4])} to={g.x(Math.min(part[5], drawing.end))} y={row.mid} part={part} thick={row.height > 30 ? 17 : 12} />)}
    </g>
  );
}

/** A part of a lane: thick for a leader, thin for who follows it. */
export function Stretch({ x, to, y, part, thick }: { x: number; to: number; y: number; part: Part; thick: number }) {
  const [, role, condition, reign] = part;
  if (condition === 'not started') return null;
  if (condition === 'crashed') {
    return <g class="crashed"><path d={`M${x + 4} ${y - 3.5}l7 7m0 -7l-7 7`} />{to - x > 22 && <line x1={x + 18} x2={to - 3} y1={y} y2={y} />}</g>;
  }
  const height = role === 'leads' ? thick : role === 'serves' ? 6 : 3.5, width = Math.max(role === 'leads' ? 2 : 0.5, to - x);
  const box = { x, y: y - height / 2, width, height };
  return (
    <g class={role}>
      <rect {...box} fill={hue(reign)} />
      {condition && <rect {...box} class="ails" fill={`url(#${condition})`} />}
    </g>
  );
}

/** Writes of replaced leaders run down into the store; a fence stops them. */
function Rain({ g, drawing }: { g: Layout; drawing: Drawing }) {
  const store = g.rows.at(-1)!;
  if (store.kind !== 'store') return null;
  const fall = (writes: Drawing['stale'], to: number) =>
    [...new Set(writes.map(([lane, at]) => `M${g.x(at).toFixed(0)} ${g.rows[lane].mid + 9}V${to}`))].join('');
  // Many are a shade, and a few are lines.
  const weight = (writes: Drawing['stale']) => Math.max(0.25, 1 - writes.length / 50);
  return <>
    <path class="rain" d={fall(drawing.stale, store.mid + 7)} opacity={weight(drawing.stale)} />
    <path class="rain" d={fall(drawing.refused, store.mid - 11)} opacity={weight(drawing.refused)} />
  </>;
}

/** The store has the colour of its newest writer. A stale write is a wound. */
function Store({ g, row, drawing, fenced }: { g: Layout; row: Row; drawing: Drawing; fenced?: boolean }) {
  const top = row.mid - 7;
  const wounds = [...new Set(drawing.stale.map(([, at]) => `M${g.x(at).toFixed(0)} ${top}v14`))].join('');
  return (
    <g class="store">
      <text class="name" x={g.left - 9} y={row.mid + 4} text-anchor="end">{g.narrow ? 'db' : 'store'}</text>
      {drawing.owners.map(([reign, from], i) => {
        const x = g.x(from), to = g.x(drawing.owners[i + 1]?.[1] ?? drawing.end);
        return <rect key={from} x={x} width={Math.max(0, to - x)} y={top} height="14" fill={hue(reign)} />;
      })}
      <path class="wound" d={wounds} />
      {fenced && <path class="fence" d={`M${g.left} ${top - 4}H${g.x(drawing.end)}`} />}
    </g>
  );
}

const GLASS = 9;

/** The moments whose glasses do not lie on each other. */
function apart(g: Layout, moments: Moment[]): Moment[] {
  const last: Record<number, number> = {};
  return moments.filter(([row, at]) => {
    const x = g.x(at);
    if (x < (last[row] ?? -Infinity) + 2 * GLASS) return false;
    last[row] = x;
    return true;
  });
}

/** A glass at a moment that can be magnified. */
function Glass({ g, moment, drawing, onLook }: { g: Layout; moment: Moment; drawing: Drawing; onLook: (moment: Moment) => void }) {
  const [row, at, , , title, reign] = moment, y = g.rows[row].mid, x = Math.min(g.x(at), g.width - 2 * GLASS) + GLASS;
  // It has a word where its node begins to lead, and has nothing on it for a while.
  const led = drawing.reigns[reign]?.[1] === at, free = drawing.parts.find(([lane, , , , from, to]) => lane === row && from <= at && to > at);
  const go = () => onLook(moment);
  return (
    <g class="glass" role="button" tabindex={0} aria-label={title} style={{ '--hue': hue(reign), '--on': onHue(reign) }}
      onClick={go} onKeyDown={pressed(go)}>
      <title>{title}</title>
      <circle class="reach" cx={x} cy={y} r="15" />
      <circle class="lens" cx={x} cy={y} r="8.5" />
      <path d={`M${x + 1.6} ${y + 1.6}l3 3M${x + 2.2} ${y - 0.8}a3 3 0 1 1 -6 0a3 3 0 1 1 6 0`} />
      {led && free && g.x(free[5]) - x > 50 && <text x={x + 13} y={y + 4}>leads</text>}
    </g>
  );
}

/** What makes a drawn button work by keyboard. */
export const pressed = (go: (e: KeyboardEvent) => void) => (e: KeyboardEvent) => {
  if (e.key !== 'Enter' && e.key !== ' ') return;
  e.preventDefault();
  go(e);
};

/** The same as a table, for whoever hears the page. */
function Spoken({ drawing }: { drawing: Drawing }) {
  const { nodes, reigns, stale, refused } = drawing;
  const at = (us: number) => `${(us / 1e6).toFixed(1)} s`, span = (from: number, to: number) => (at(from) === at(to) ? `at ${at(from)}` : `from ${at(from)} to ${at(to)}`);
  const told = ([, role, condition, reign, from, to]: Part) => {
    const name = reigns[reign] && nodes[reigns[reign][0]];
    const what = { leads: 'leads', follows: name ? `follows ${name}` : 'knows no leader', campaigns: 'campaigns', serves: 'leads the servers', none: '' }[role];
    return `${[what, condition].filter(Boolean).join(', ')} ${span(from, to)}`;
  };
  const writes = (found: Drawing['stale'], what: string) => (found.length ? [`${counted(found.length, what)} ${span(found[0][1], found.at(-1)![1])}`] : []);
  const all = [
    ...drawing.losses.map(([from, to]) => `no leader for ${spoken(to - from)} ${span(from, to)}`), ...drawing.two_leaders.map(([from, to]) => `two leaders ${span(from, to)}`),
    ...drawing.harms.map(([when, what]) => `${what} at ${at(when)}`), ...writes(stale, 'stale write'), ...writes(refused, 'refused write'),
  ];
  return (
    <div class="heard"><table>
      <caption>Who led when</caption>
      <tbody>
        <tr><th scope="row">cluster</th><td>{all.join('; ') || 'one leader'}</td></tr>
        {nodes.map((name, lane) => <tr key={name}><th scope="row">{name}</th><td>{drawing.parts.filter((part) => part[0] === lane).map(told).join('; ')}</td></tr>)}
      </tbody>
    </table></div>
  );
}
