// The lanes of a run. Colour identifies a leadership, pattern shows a node's condition, and red marks an anomaly.
import type { ComponentChildren } from 'preact';
import { useContext, useMemo } from 'preact/hooks';
import { type Drawing, type Excerpt, type Part, counted, excerptHue, formatInstant, formatPeriod, hue, onHue } from './drawing';
import { DiagramId, Patterns, useDiagramId } from './Patterns';
import { type Band, type Layout, type Row, type VictimLane, clockTicks, fitting, layout, shortened, textWidth, ticks, useWidth } from './layout';

interface Props {
  drawing: Drawing;
  fenced?: boolean;
  /** The excerpt that is open, if any. */
  open?: Excerpt | null;
  onOpen?: (excerpt: Excerpt) => void;
  /** Draws the faults on top of the lanes. */
  overlay?: (g: Layout) => ComponentChildren;
  onBackground?: () => void;
}

export function Lanes({ drawing, fenced, open, onOpen, overlay, onBackground }: Props) {
  const [ref, width] = useWidth(), id = useDiagramId();
  const g = useMemo(() => (width ? layout(drawing, width) : null), [drawing, width]);
  // Memoised, so that dragging a fault redraws only the overlay.
  const run = useMemo(() => g && <g aria-hidden="true">
    <Patterns />
    {g.victims.map(({ y, height, harms }) => harms.length > 0 && <rect key={y} class="harmed" x={g.left} width={g.x(g.end) - g.left} y={y} height={height} />)}
    <Axis g={g} />
    {drawing.duration < drawing.end && <path class="scenario-end" d={`M${g.x(drawing.duration)} ${g.top}V${g.bottom + 3}`} />}
    <Captions g={g} />
    <Annotations g={g} drawing={drawing} />
    {open && <rect class="window" x={g.x(open[2]) - 2} width={g.x(open[3]) - g.x(open[2]) + 4} y={g.top} height={g.height - g.top} fill={excerptHue(open)} />}
    <OldLeaderWrites g={g} drawing={drawing} />
    {g.rows.map((row, lane) => (row.kind === 'store' ? <Store key="store" g={g} row={row} drawing={drawing} fenced={fenced} />
      : <Lane key={row.name} g={g} row={row} drawing={drawing} parts={drawing.parts.filter((part) => part[0] === lane)} />))}
    {g.victims.map((lane) => <Victim key={lane.y} g={g} lane={lane} drawing={drawing} />)}
  </g>, [g, fenced, open]);
  const zoomButtons = useMemo(() => g && onOpen && nonOverlapping(g, drawing.excerpts).map((excerpt) =>
    <ZoomButton key={excerpt.join()} g={g} excerpt={excerpt} drawing={drawing} onOpen={onOpen} />), [g]);
  const table = useMemo(() => <ScreenReaderTable drawing={drawing} victims={g?.victims ?? []} />, [drawing, g]);
  return (
    <div class="lanes" ref={ref}><DiagramId.Provider value={id}>
      {g && (
        <svg width={width} height={g.height} viewBox={`0 0 ${width} ${g.height}`} role="group" aria-label="Leadership over time"
          onPointerDown={(e) => e.target === e.currentTarget && onBackground?.()}>
          {run}
          {overlay?.(g)}
          {zoomButtons}
        </svg>
      )}
      <Legend drawing={drawing} fenced={fenced} />
      {table}
    </DiagramId.Provider></div>
  );
}

/** What the nodes are, and the meaning of each symbol that is drawn. */
function Legend({ drawing, fenced }: { drawing: Drawing; fenced?: boolean }) {
  const keys = new Map<string, ComponentChildren>();
  const order = ['leads', 'follows', 'campaigns', 'serves'], rank = ([, role, condition]: Part) => (condition ? order.length : order.indexOf(role));
  for (const part of [...drawing.parts, ...storeInterruptions(drawing)].sort((a, b) => rank(a) - rank(b) || a[4] - b[4])) {
    const [, role, condition, leadership] = part;
    const name = condition || { leads: 'leader', follows: leadership < 0 ? 'not leading' : 'follower', campaigns: 'candidate', serves: 'leader of the servers', none: '' }[role];
    if (name !== 'not started' && !keys.has(name)) keys.set(name, <Segment x={0} to={22} y={7} part={part} thick={12} />);
  }
  const others: [name: string, isDrawn: unknown, symbol: ComponentChildren][] = [
    ['outage', drawing.outages.length, <g class="band"><rect class="cap" y="1" width="22" height="12" rx="2" /></g>],
    ['store, in the colour of its newest writer', drawing.resources.length && drawing.owners.length, <rect y="1" width="22" height="12" fill={hue(0)} />],
    ['stale write', drawing.stale.length, <path class="stale-write" d="M11 0v14" />],
    ['write rejected by fencing', drawing.refused.length, <><path class="write-path" d="M11 0v11" /><path class="fence" d="M0 12h22" /></>],
    ['fencing', fenced && drawing.resources.length, <path class="fence" d="M0 7h22" />],
    ['fault', drawing.faults.length, <rect x="1" y="1" width="20" height="12" rx="4" fill="none" stroke="var(--soft)" />],
    ['end of the scenario', drawing.duration < drawing.end, <path class="scenario-end" d="M11 0v14" />],
    ['show messages', drawing.excerpts.length, <path d="M12.6 8.6l3 3M13.2 6.2a3 3 0 1 1 -6 0a3 3 0 1 1 6 0" fill="none" stroke="var(--ink)" stroke-width="1.5" />],
  ];
  return (
    <div class="legend" aria-hidden="true">
      {[...keys, ...others.filter(([, isDrawn]) => isDrawn).map(([name, , symbol]) => [name, symbol])].map(([name, symbol]) => <span><svg width="22" height="14">{symbol}</svg>{name}</span>)}
      <p>Only the leader does the work. Each leadership has its own colour, which its followers share.</p>
      <p>{drawing.roles.map((role) => <span>{role}</span>)}</p>
    </div>
  );
}

function Axis({ g }: { g: Layout }) {
  const labelled = g.timeOfDay === null
    ? ticks(0, g.end, g.narrow ? 4 : 8).map((t) => [t, `${+(t / 1e6).toPrecision(6)}${t ? '' : ' s'}`] as const)
    : clockTicks(0, g.end, g.narrow ? 3 : 8, g.timeOfDay);
  return <>{labelled.map(([t, label]) => {
    const half = textWidth(label, 12) / 2;
    return (
      <g class="axis" key={t}>
        <line x1={g.x(t)} x2={g.x(t)} y1={g.top} y2={g.bottom + 3} />
        <text x={Math.max(half, Math.min(g.x(t), g.width - half))} y={g.bottom + 18} text-anchor="middle">{label}</text>
      </g>
    );
  })}</>;
}

/** The faults in the user's own words, each above a bar that shows when it was in effect. */
function Captions({ g }: { g: Layout }) {
  return <>{g.captions.map(({ description, y, occurrences }) => {
    const text = shortened(description, g.width), x = Math.min(g.x(occurrences[0][4]), g.width - textWidth(text));
    return (
      <g class="caption" key={y}>
        {occurrences.map(([, noun, , , from, to]) => (
          <rect x={g.x(from)} width={Math.max(3, g.x(to) - g.x(from))} y={y + 20} height="5" rx="1.5">
            <title>{`${description}: ${noun} ${formatPeriod(from, to, g.timeOfDay)}`}</title>
          </rect>
        ))}
        <text x={x} y={y + 16}>{text}</text>
      </g>
    );
  })}</>;
}

/** The outages above the lanes, and split brain below them. */
function Annotations({ g, drawing }: { g: Layout; drawing: Drawing }) {
  const outages = drawing.outages.map(([from, to, what, downtime, remarks]) => {
    if (!downtime) return { from, to, labels: [what] };
    const named = what === 'outage' ? `downtime ${downtime}` : `${what}, downtime ${downtime}`;
    // The downtime counts only until the `duration`, so by itself it would understate an outage that goes on.
    const brief = remarks && to > drawing.duration ? [what] : [named, downtime];
    return { from, to, labels: remarks ? [`downtime ${downtime}, ${remarks}`, ...brief] : brief };
  });
  const splitBrain = drawing.split_brain.map(([from, to, lasted]) => ({ from, to, labels: [`split brain ${lasted}`, 'split brain'] }));
  return <>
    <Bands g={g} kind="none" y={g.top - 24} bands={outages} />
    <Bands g={g} kind="split-brain" y={g.splitBrainY} bands={splitBrain} />
  </>;
}

/** The width in pixels below which a band would be overlooked. */
const VISIBLE = 5;

/** One row of bands. Those of split brain reach up into the lanes. */
function Bands({ g, kind, y, bands }: { g: Layout; kind: string; y: number; bands: Band[] }) {
  const boxes = bands.map(({ from, to }) => {
    const x = Math.min(g.x(from), g.width - VISIBLE);
    return { x, w: Math.max(VISIBLE, g.x(to) - x) };
  });
  const labels = placeLabels(bands, boxes, g.width);
  return <>{bands.map((band, i) => {
    const { x, w } = boxes[i], label = labels[i];
    return (
      <g class={`band ${kind}`} key={band.from}>
        <title>{`${band.labels[0]}, ${formatPeriod(band.from, band.to, g.timeOfDay)}`}</title>
        {kind === 'split-brain' && <rect class="tint" x={x} width={w} y={g.top} height={y - g.top} />}
        <rect class="cap" x={x} width={w} y={y} height="17" rx="2" />
        {label && <text class={label.inside ? '' : 'beside'} x={label.x} y={y + 13}>{label.text}</text>}
      </g>
    );
  })}</>;
}

interface Box { x: number; w: number }
interface Label extends Box { text: string; inside: boolean }

/**
 * Return a label for each band that has room for one, inside or beside it.
 * The longest bands choose first, and all get their shortest label before any gets a longer one.
 */
function placeLabels(bands: Band[], boxes: Box[], width: number): (Label | undefined)[] {
  const labels: (Label | undefined)[] = bands.map(() => undefined);
  const place = (i: number, text: string): Label | undefined => {
    const box = boxes[i], w = textWidth(text);
    if (w + 10 < box.w) return { text, w, x: box.x + (box.w - w) / 2, inside: true };
    // A label keeps its distance from other bands, so that it is not taken for theirs.
    const others = [...boxes.filter((_, j) => j !== i), ...labels.filter((label, j) => label && j !== i)] as Box[];
    const x = [box.x + box.w + 4, box.x - 4 - w].find((x) =>
      x >= 0 && x + w <= width && others.every((other) => other.x > x + w + 12 || other.x + other.w < x - 12));
    return x === undefined ? undefined : { text, w, x, inside: false };
  };
  const longestFirst = [...bands.keys()].sort((a, b) => bands[b].to - bands[b].from - (bands[a].to - bands[a].from));
  for (const fromEnd of [1, 2, 3]) {
    for (const i of longestFirst) {
      const text = bands[i].labels.at(-fromEnd);
      if (text) labels[i] = place(i, text) ?? labels[i];
    }
  }
  return labels;
}

function Name({ g, row }: { g: Layout; row: { name: string; mid: number; kind?: Row['kind'] } }) {
  if (g.namesAbove) return <text class="name" x={g.left} y={row.mid - (row.kind === 'server' ? 7 : 14)}>{row.name}</text>;
  return <text class="name" x={g.left - 9} y={row.mid + 4} text-anchor="end">{row.name}</text>;
}

function Lane({ g, row, drawing, parts }: { g: Layout; row: Row; drawing: Drawing; parts: Part[] }) {
  return (
    <g class={`lane ${row.kind}`}>
      <Name g={g} row={row} />
      {parts.map((part) => <g key={part[4]}>
        <title>{`${row.name}: ${describe(drawing, part)}`}</title>
        <Segment x={g.x(part[4])} to={g.x(Math.min(part[5], drawing.end))} y={row.mid} part={part} thick={row.height > 30 ? 17 : 12} />
      </g>)}
      {parts.filter((part) => exitReason(drawing, part)).map((part) => {
        // A process often restarts at once, so its label may cover the thin line that follows.
        const next = parts.find(([, role, , , from]) => from > part[4] && (role === 'leads' || role === 'none')), x = g.x(part[4]) + 16;
        const fault = drawing.faults.find(([, , , lanes, from]) => from > part[4] && lanes.includes(part[0]));
        const label = fitting(['exited by itself', 'exited'], g.x(Math.min(next?.[4] ?? drawing.end, fault?.[4] ?? drawing.end)) - x, 12);
        return label && <text class="exit" x={x} y={row.mid + 4}>{label}</text>;
      })}
    </g>
  );
}

/** Return why the process ended by itself, if a segment began with that. */
function exitReason({ exits }: Drawing, [lane, , , , from]: Part): string | undefined {
  return exits.find(([exited, at]) => exited === lane && at === from)?.[2];
}

/** A segment of a lane: thick for a leader, thin for a follower. */
export function Segment({ x, to, y, part, thick }: { x: number; to: number; y: number; part: Part; thick: number }) {
  const [, role, condition, leadership] = part, id = useContext(DiagramId);
  if (condition === 'not started') return null;
  if (condition === 'down') {
    return <g class="down"><path d={`M${x + 4} ${y - 3.5}l7 7m0 -7l-7 7`} />{to - x > 22 && <line x1={x + 18} x2={to - 3} y1={y} y2={y} />}</g>;
  }
  const height = role === 'leads' ? thick : role === 'serves' ? 6 : 3.5, width = Math.max(role === 'leads' ? 2 : 0.5, to - x);
  const box = { x, y: y - height / 2, width, height };
  return (
    <g class={role}>
      <rect {...box} fill={hue(leadership)} />
      {condition && <rect {...box} class="condition" fill={`url(#${id}-${condition})`} />}
    </g>
  );
}

/** Writes by deposed leaders, as lines to the store or the subscriber. Writes rejected by fencing stop short of it. */
function OldLeaderWrites({ g, drawing }: { g: Layout; drawing: Drawing }) {
  const paths = (writes: Drawing['stale'], beyond: number) => [...new Set(writes.map(([lane, at, target]) => {
    const to = g.victims.find(({ members }) => members.includes(target));
    return to ? `M${g.x(at).toFixed(0)} ${g.rows[lane].mid + 9}V${to.mid + beyond}` : '';
  }))].join('');
  // Lower the opacity if there are many, so that the lanes stay readable.
  const weight = (writes: Drawing['stale']) => Math.max(0.25, 1 - writes.length / 50);
  return <>
    <path class="write-path" d={paths(drawing.stale, 0)} opacity={weight(drawing.stale)} />
    <path class="write-path" d={paths(drawing.refused, -11)} opacity={weight(drawing.refused)} />
  </>;
}

/** Return the periods in which the store was down or paused. */
function storeInterruptions({ changes, resources, nodes, end }: Drawing): Part[] {
  const conditions = changes.filter(([node, what]) => node === resources[0] && what === 'condition');
  const parts = conditions.map(([, , from, condition], i): Part => [nodes.length, 'leads', String(condition), -1, from, conditions[i + 1]?.[2] ?? end]);
  return parts.filter(([, , condition]) => condition);
}

/** The store has the colour of its newest writer, except while it is down. Stale writes are red marks. */
function Store({ g, row, drawing, fenced }: { g: Layout; row: Row; drawing: Drawing; fenced?: boolean }) {
  const top = row.mid - 7;
  const stale = drawing.stale.filter(([, , target]) => target === drawing.resources[0]).map(([, at]) => at);
  const interruptions = storeInterruptions(drawing);
  return (
    <g class="store">
      <Name g={g} row={row} />
      {drawing.owners.map(([leadership, from], i) => {
        const x = g.x(from), to = g.x(drawing.owners[i + 1]?.[1] ?? drawing.end), interrupted = interruptions.find((part) => part[4] > from);
        const token = drawing.tokens[leadership], label = token && fitting([`has seen token ${token}`, `token ${token}`], Math.min(to, g.x(interrupted?.[4] ?? drawing.end)) - x - 8);
        return <g key={from}>
          <rect x={x} width={Math.max(0, to - x)} y={top} height="14" fill={hue(leadership)} />
          {label && <text class="token" x={x + 6} y={row.mid + 4} style={{ fill: onHue(leadership) }}>{label}</text>}
        </g>;
      })}
      {interruptions.map((part) => {
        const [, , condition, , from, to] = part;
        return <g key={from}>
          <title>{`${row.name}: ${condition} ${formatPeriod(from, to, g.timeOfDay)}`}</title>
          <rect x={g.x(from)} width={g.x(to) - g.x(from)} y={top} height="14" fill="var(--ground)" />
          <Segment x={g.x(from)} to={g.x(to)} y={row.mid} part={part} thick={14} />
        </g>;
      })}
      <path class="stale-write" d={marks(g, stale, row.mid)} />
      {fenced && <path class="fence" d={`M${g.left} ${top - 4}H${g.x(drawing.end)}`} />}
    </g>
  );
}

/** Return a path with a short upright line at each time. */
const marks = (g: Layout, times: number[], mid: number) => [...new Set(times.map((at) => `M${g.x(at).toFixed(0)} ${mid - 7}v14`))].join('');

/** The lane of whoever was harmed, with a red mark for each occurrence. The store has drawn its own name and bar. */
function Victim({ g, lane, drawing }: { g: Layout; lane: VictimLane; drawing: Drawing }) {
  const { name, members, mid, cuts, harms } = lane;
  // The line of a write passes the lanes of other clients, so a dot shows where it ends, or a short fence if it was rejected.
  const isOwn = ([, , target]: Drawing['stale'][number]) => members.includes(target) && drawing.clients.includes(target);
  const ends = (writes: Drawing['stale'], shape: string) => [...new Set(writes.filter(isOwn).map(([, at]) => `M${g.x(at).toFixed(0)} ${mid}${shape}`))].join('');
  return (
    <g class="victim">
      {name && members[0] !== drawing.resources[0] && <><Name g={g} row={lane} /><line x1={g.left} x2={g.x(g.end)} y1={mid} y2={mid} /></>}
      {cuts.map(({ from, to, labels }) => {
        const x = g.x(from), w = Math.max(VISIBLE, g.x(to) - x), label = fitting(labels, w - 10);
        return (
          <g class="cut" key={from}>
            <title>{`${name}: ${labels[0]} ${formatPeriod(from, to, g.timeOfDay)}`}</title>
            <rect x={x} width={w} y={lane.y + 1} height={mid + 9 - lane.y} rx={Math.min(6, w / 2)} />
            {label && <text x={x + 6} y={lane.y + 13}>{label}</text>}
          </g>
        );
      })}
      <path class="received" d={ends(drawing.stale, 'h0')} />
      <path class="fence" d={ends(drawing.refused, 'm-7 -10h14')} />
      {harms.map(({ what, times, mid, label }) => (
        <g class="harm" key={what}>
          <title>{`${name && `${name}: `}${what} ${formatPeriod(times[0], times.at(-1)!, g.timeOfDay)}`}</title>
          <path d={marks(g, times, mid)} />
          <rect x={label.x - 3} width={textWidth(what) + 6} y={label.mid - 7} height="14" rx="3" />
          <text x={label.x} y={label.mid + 4}>{what}</text>
        </g>
      ))}
    </g>
  );
}

const ZOOM_RADIUS = 9;

/** Drop the excerpts whose buttons would overlap an earlier one. */
function nonOverlapping(g: Layout, excerpts: Excerpt[]): Excerpt[] {
  const last: Record<number, number> = {};
  return excerpts.filter(([row, at]) => {
    const x = g.x(at);
    if (x < (last[row] ?? -Infinity) + 2 * ZOOM_RADIUS) return false;
    last[row] = x;
    return true;
  });
}

/** The magnifying glass that opens an excerpt. */
function ZoomButton({ g, excerpt, drawing, onOpen }: { g: Layout; excerpt: Excerpt; drawing: Drawing; onOpen: (excerpt: Excerpt) => void }) {
  const [row, at, , , title, leadership] = excerpt, y = g.rows[row].mid, x = Math.min(g.x(at), g.width - 2 * ZOOM_RADIUS) + ZOOM_RADIUS;
  // Add a label if a leadership starts here and its first segment is wide enough.
  const led = drawing.leaderships[leadership]?.[1] === at, free = drawing.parts.find(([lane, , , , from, to]) => lane === row && from <= at && to > at);
  const token = drawing.tokens[leadership], labels = token ? [`leads with token ${token}`, `token ${token}`, 'leads'] : ['leads'];
  const label = led && free && fitting(labels, g.x(free[5]) - x - 14, 12);
  const activate = () => onOpen(excerpt);
  return (
    <g class="zoom" role="button" tabindex={0} aria-label={title} style={{ '--hue': excerptHue(excerpt), '--on': onHue(leadership) }}
      onClick={activate} onKeyDown={onActivate(activate)}>
      <title>{`${title}, at ${formatInstant(at, g.timeOfDay)}`}</title>
      <circle class="hit-area" cx={x} cy={y} r="15" />
      <circle class="lens" cx={x} cy={y} r="8.5" />
      <path d={`M${x + 1.6} ${y + 1.6}l3 3M${x + 2.2} ${y - 0.8}a3 3 0 1 1 -6 0a3 3 0 1 1 6 0`} />
      {label && <text x={x + 13} y={y + 4}>{label}</text>}
    </g>
  );
}

/** Return a key handler that activates an SVG button on Enter or Space. */
export const onActivate = (activate: (e: KeyboardEvent) => void) => (e: KeyboardEvent) => {
  if (e.key !== 'Enter' && e.key !== ' ') return;
  e.preventDefault();
  activate(e);
};

/** Say what a node did in a segment of its lane, and when. */
function describe(drawing: Drawing, part: Part): string {
  const { nodes, leaderships, tokens, time_of_day } = drawing, [, role, condition, leadership, from, to] = part;
  const token = role === 'leads' && tokens[leadership] && `token ${tokens[leadership]}`, reason = exitReason(drawing, part);
  const name = leaderships[leadership] && nodes[leaderships[leadership][0]];
  const what = { leads: 'leads', follows: name ? `follows ${name}` : 'does not lead', campaigns: 'campaigns', serves: 'leads the servers', none: '' }[role];
  return `${[what, token, reason && `exited (${reason})`, condition].filter(Boolean).join(', ')} ${formatPeriod(from, to, time_of_day)}`;
}

/** The same information as a table, for screen readers. */
function ScreenReaderTable({ drawing, victims }: { drawing: Drawing; victims: VictimLane[] }) {
  const { nodes, stale, refused } = drawing;
  const span = (from: number, to: number) => formatPeriod(from, to, drawing.time_of_day);
  const writes = (list: Drawing['stale'], what: string) => (list.length ? [`${counted(list.length, what)} ${span(list[0][1], list.at(-1)![1])}`] : []);
  const all = [
    ...drawing.outages.map(([from, to, what, downtime, remarks]) => [`${what} ${span(from, to)}`, downtime && `downtime ${downtime}`, remarks].filter(Boolean).join(', ')),
    ...drawing.split_brain.map(([from, to]) => `split brain ${span(from, to)}`),
    ...writes(stale, 'stale write'), ...writes(refused, 'refused write'),
    ...drawing.faults.filter(([, , description]) => description).map(([, , description, , from, to]) => `${description} ${span(from, to)}`),
  ];
  return (
    <div class="sr-only"><table>
      <caption>Leadership over time</caption>
      <tbody>
        <tr><th scope="row">cluster</th><td>{all.join('; ') || 'one leader'}</td></tr>
        {nodes.map((name, lane) => <tr key={name}><th scope="row">{name}</th><td>{drawing.parts.filter((part) => part[0] === lane).map((part) => describe(drawing, part)).join('; ')}</td></tr>)}
        {victims.map(({ name, cuts, harms }) => {
          const events = [...cuts.map(({ from, to, labels }) => `${labels[0]} ${span(from, to)}`), ...harms.map(({ what, times }) => `${what} ${span(times[0], times.at(-1)!)}`)];
          return events.length > 0 && <tr><th scope="row">{name || 'cluster'}</th><td>{events.join('; ')}</td></tr>;
        })}
      </tbody>
    </table></div>
  );
}
