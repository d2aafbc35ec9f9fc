// The space-time diagram of an excerpt. Messages from and to the node that it is about are coloured; a click shows a message's causes.
import { useState } from 'preact/hooks';
import { type Change, type CloseUp, type Countdown, type Drawing, type Excerpt, type Message, counted, excerptHue, formatDuration, formatInstant } from './drawing';
import { Segment, onActivate } from './Lanes';
import { DiagramId, Patterns, useDiagramId } from './Patterns';
import { type Box, between, overlap } from './cluster/geometry';
import { type Layout, layout, margin, shortened, textWidth, ticks, useWidth } from './layout';

const WRITES = new Set(['StoreWrite', 'StoreReply']);

/** Return the causal chain that ends with a message, earliest first. */
function chainOf(messages: Message[], last: number): number[] {
  const chain: number[] = [];
  for (let at: Message[8] = last; typeof at === 'number' && !chain.includes(at); at = messages[at]?.[8]) chain.unshift(at);
  return chain;
}

interface Props extends CloseUp { drawing: Drawing; excerpt: Excerpt; close?: () => void; hidesFields?: boolean }

export function ExcerptPanel({ drawing, excerpt, messages, terms = [], timers = [], close, hidesFields, from = excerpt[2] }: Props) {
  const [ref, width] = useWidth(), [section, above] = useWidth();
  const [hovered, hover] = useState(-1), [picked, pick] = useState(-1);
  const [row, , , to, title, leadership] = excerpt;
  const chain = picked >= 0 ? chainOf(messages, picked) : [];
  const shown = hovered >= 0 ? hovered : picked;
  const first = chain.length ? messages[chain[0]][8] : null;
  const g = above ? layout(drawing, above) : null;
  return (
    <div class="excerpt" ref={section} role="region" style={{ '--hue': excerptHue(excerpt) }} aria-label={title}>
      {g && <Callout g={g} from={from} to={to} />}
      <div class="card">
        <header>
          <h2>{title}</h2>
          <p>{formatDuration(to - from)} of the run. Click a message to see its cause.</p>
          {close && <button onClick={close}>Close</button>}
        </header>
        <div ref={ref}>{width > 0 && <SpaceTimeDiagram {...{ drawing, excerpt, from, messages, terms, timers, width, chain, shown, hover, pick }} focus={drawing.nodes[drawing.leaderships[leadership]?.[0] ?? row]} />}</div>
        {timers.length > 0 && <p class="key">
          <svg width="22" height="12" aria-hidden="true"><g class="countdown"><path d="M0 0H22L0 11Z" /></g></svg>
          time left on the {[...new Set(timers.map(([, name]) => name))].join(' or ')}; ↻ restarted{timers.some(hasExpired) && '; ◆ ran out'}
        </p>}
        <p class="details" aria-live="polite">
          {shown < 0 ? counted(messages.length, 'message') : <MessageDetails message={messages[shown]} hidesFields={hidesFields} />}
          {chain.length > 0 && <span>
            {typeof first === 'string' ? `${messages[chain[0]][0]}’s timer “${first}”` : 'Earlier'}
            {chain.map((i) => ` → ${messages[i][0]} to ${messages[i][1]}: “${messages[i][3]}”`)}
          </span>}
        </p>
      </div>
    </div>
  );
}

/** When a timer ran out or would have. A wrong clock moves that, which is known only if it did run out. */
const deadlineOf = ([, , , since, until, length, hasFired]: Countdown) => (hasFired ? until : since + length);
const hasExpired = (timer: Countdown) => timer[6];

const Callout = ({ g, from, to }: { g: Layout; from: number; to: number }) => (
  <svg class="callout" width={g.width} height="26" viewBox={`0 0 ${g.width} 26`} aria-hidden="true"><path d={`M${g.x(from) - 2} 0H${g.x(to) + 2}L${g.width} 26H0Z`} /></svg>
);

/** Python sends an integer as text if it is too large for JavaScript. */
const formatField = (value: unknown) => JSON.stringify(value).replace(/"(-?\d{16,})"/g, '$1');

/** The class and the fields of a message are those of the implementation, which a lesson does not explain. */
const MessageDetails = ({ message: [source, target, type, label, outcome, , , fields], hidesFields }: { message: Message; hidesFields?: boolean }) => <>
  <b>{source} to {target}: {hidesFields ? label : type}</b>{outcome !== 'delivered' && ` (${outcome})`}{' '}
  {!hidesFields && Object.entries(fields).map(([name, value]) => `${name} ${formatField(value)}`).join(' · ')}
</>;

interface DiagramProps {
  drawing: Drawing; excerpt: Excerpt; from: number; messages: Message[]; terms: Change[]; timers: Countdown[];
  width: number; focus: string; chain: number[]; shown: number;
  hover: (i: number) => void; pick: (i: number) => void;
}

function SpaceTimeDiagram({ drawing, excerpt, from, messages, terms, timers, width, focus, chain, shown, hover, pick }: DiagramProps) {
  const [, at, , to, , leadership] = excerpt, narrow = width < 520, id = useDiagramId();
  const participants = [...new Set([...drawing.nodes, ...drawing.resources, ...messages.flatMap((m) => [m[0], m[1]])])]
    .filter((name, i) => i < drawing.contenders || messages.some((m) => m[0] === name || m[1] === name));
  const { left, namesAbove } = margin(participants, width), nameHeight = namesAbove ? 16 : 0;
  const step = nameHeight + (timers.length ? 64 : narrow && !terms.length ? 36 : 42), top = 34 + nameHeight;
  const x = (us: number) => left + ((us - from) / (to - from)) * (width - left - 8);
  const y = (name: string) => top + 8 + participants.indexOf(name) * step;
  const height = top + participants.length * step - (timers.length ? 26 : 12);
  const longest = Math.max(...timers.map((timer) => deadlineOf(timer) - Math.max(timer[3], from)));
  const labels: (Box & { kind: string; text: string })[] = [];
  /** Add a label at the first of its possible centres where it overlaps no other. Without one, it is left out. */
  const addLabel = (kind: string, text: string, centres: (w: number) => [x: number, y: number][]) => {
    const w = textWidth(text, 11, kind === 'left' ? 400 : 600);
    const boxes = centres(w).map(([cx, cy]) => ({ x: Math.max(left + w / 2, Math.min(cx, width - w / 2)), y: cy, w: w + 6, h: 13 }));
    const box = boxes.find((each) => !labels.some((other) => overlap(each, other)));
    if (box) labels.push({ ...box, kind, text });
  };
  // Terms are written above a lane and timers below it. Of two that would overlap, the later one stays.
  for (const [node, , since, term] of [...terms].reverse()) {
    if (participants.includes(node) && term) addLabel('term', String(term), (w) => [[x(Math.max(since, from)) + 3 + w / 2, y(node) - 13]]);
  }
  for (const timer of [...timers].reverse()) {
    const [node, , , since, until] = timer, first = Math.max(since, from), remaining = deadlineOf(timer) - first;
    const text = (since > from ? '↻' : '') + (remaining < 1e6 ? `${Math.round(remaining / 1000)} ms` : formatDuration(remaining));
    const isNearlyOver = hasExpired(timer) && x(until) - x(first) < 30;
    if (participants.includes(node) && !isNearlyOver) addLabel('left', text, (w) => [[x(first) + 3 + w / 2, y(node) + 13]]);
  }
  messages.forEach(([source, target, type, label, outcome, sent, arrived], i) => {
    const isOfInterest = chain.length ? chain.includes(i) : source === focus || target === focus || WRITES.has(type);
    const along = [0.45, 0.6, 0.3, 0.75].map((share) => between([x(sent), y(source)], [x(arrived), y(target)], share));
    if (outcome === 'delivered' && isOfInterest) addLabel('', shortened(label, width - left), () => along.filter(([cx]) => cx >= left));
  });
  return (
    <svg width={width} height={height} viewBox={`0 0 ${width} ${height}`} role="group" aria-label="Messages" onClick={() => pick(-1)}><DiagramId.Provider value={id}>
      <Patterns />
      <clipPath id={`${id}-within`}><rect x={left} y="0" width={width - left} height={height} /></clipPath>
      {ticks(from, to, narrow ? 3 : 6).map((t) => {
        const label = formatInstant(t, drawing.time_of_day, 3), half = textWidth(label, 12) / 2;
        return <g class="axis" key={t}><line x1={x(t)} x2={x(t)} y1="18" y2={height} /><text x={Math.max(half, Math.min(x(t), width - half))} y="12" text-anchor="middle">{label}</text></g>;
      })}
      {leadership < 0 && <path class="violation" d={`M${x(at)} 18V${height}`} />}
      {participants.map((name) => <g class="lane" key={name}>
        {namesAbove ? <text class="name" x={left} y={y(name) - (terms.length ? 22 : 10)}>{name}</text>
          : <text class="name" x={left - 8} y={y(name) + 4} text-anchor="end">{name}</text>}
        <g clip-path={`url(#${id}-within)`}>
          {timers.filter(([node]) => node === name).map((timer) => {
            const [, , , since, until] = timer, first = Math.max(since, from), depth = (us: number) => y(name) + 3 + (20 * Math.max(0, deadlineOf(timer) - us)) / longest;
            return <g class="countdown"><path d={`M${x(first)} ${y(name) + 3}V${depth(first)}L${x(until)} ${depth(until)}V${y(name) + 3}Z`} /></g>;
          })}
          {drawing.parts.filter((part) => drawing.nodes[part[0]] === name && part[5] > from && part[4] < to).map((part) =>
            <Segment key={part[4]} part={part} x={x(Math.max(part[4], from))} to={x(Math.min(part[5], to))} y={y(name)} thick={11} />)}
        </g>
      </g>)}
      <g clip-path={`url(#${id}-within)`}>{messages.map((m, i) => {
        const [source, target, , label, outcome, sent, arrived] = m;
        const lost = outcome !== 'delivered', x1 = x(sent), y1 = y(source), down = y(target) > y1 ? 1 : -1;
        const [x2, y2] = lost ? [x1 + 11, y1 + 14 * down] : [x(arrived), y(target)];
        const dim = chain.length > 0 && !chain.includes(i), involved = source === focus || target === focus;
        const select = () => pick(i);
        return (
          <g key={i} class={`message ${lost ? 'lost' : ''} ${dim ? 'dim' : ''} ${i === shown || chain.includes(i) ? 'lit' : ''}`}
            style={{ '--hue': involved ? excerptHue(excerpt) : 'var(--quiet)' }} role="button" tabindex={involved ? 0 : -1} aria-label={`${source} to ${target}: ${label}${lost ? ', lost' : ''}`}
            onPointerEnter={() => hover(i)} onPointerLeave={() => hover(-1)} onFocus={() => hover(i)} onBlur={() => hover(-1)}
            onClick={(e) => { e.stopPropagation(); select(); }} onKeyDown={onActivate(select)}>
            <line class="hit-area" x1={x1} y1={y1} x2={x2} y2={y2} /><line x1={x1} y1={y1} x2={x2} y2={y2} />
            {lost ? <path d={`M${x2 - 3} ${y2 - 3}l6 6m0 -6l-6 6`} /> : <circle cx={x2} cy={y2} r="2.4" />}
          </g>
        );
      })}</g>
      {timers.filter(hasExpired).map(([node, name, , , until]) => participants.includes(node) &&
        <path class="expired" d={`M${x(until)} ${y(node) - 7}l7 7l-7 7l-7 -7z`}><title>{`The ${name} of ${node} ran out`}</title></path>)}
      {/* These come last, so that no line strikes them out. */}
      {labels.map((label) => <text class={`annotation ${label.kind}`} x={label.x} y={label.y + 4} text-anchor="middle">{label.text}</text>)}
    </DiagramId.Provider></svg>
  );
}
