// A dot plot of the same faults under 100 seeds. Each dot opens its run.
// The axis is stale writes if there are any, else split brain time if there is any, else the time without a leader.
import { formatDuration } from '../drawing';
import { ticks, useWidth } from '../layout';
import type { Outcome } from './setup';
import { SEED_COUNT, open } from './state';

const DOT = 9, MAX_STACK = 12;
const LABELS = ['stale writes', 'split brain for', 'no leader for'];

export function Seeds({ runs, seed }: { runs: [seed: number, outcome: Outcome][]; seed: number }) {
  const [ref, width] = useWidth();
  const by = [0, 1].find((i) => runs.some(([, outcome]) => outcome[i] > 0)) ?? 2;
  const format = (value: number) => (by ? formatDuration(value) : value.toLocaleString('en'));
  const sorted = [...runs].sort((a, b) => a[1][by] - b[1][by] || a[0] - b[0]), values = sorted.map(([, outcome]) => outcome[by]);
  const max = values.at(-1) ?? 0, anomalous = runs.filter(([, outcome]) => outcome[0] > 0).length;
  const range = values[0] === max ? format(max) : `${format(values[0])} to ${format(max)}`;
  const left = 8, high = Math.max(max, by ? 1000 : 1), x = (value: number) => left + (value / high) * (width - left - 24);
  // When a column is full, further dots go in the next column towards the middle.
  const columns = new Map<number, number>();
  const dots = [...runs].sort((a, b) => a[0] - b[0]).map(([runSeed, outcome]) => {
    let column = Math.round(x(outcome[by]) / DOT);
    const aside = column * DOT > width / 2 ? -1 : 1;
    while ((columns.get(column) ?? 0) >= MAX_STACK) column += aside;
    const above = columns.get(column) ?? 0;
    columns.set(column, above + 1);
    return { runSeed, outcome, column, above };
  });
  const height = Math.max(1, ...columns.values()) * DOT + 8;
  const step = (e: KeyboardEvent) => {
    const to = sorted[sorted.findIndex(([runSeed]) => runSeed === seed) + ({ ArrowLeft: -1, ArrowRight: 1 }[e.key] ?? NaN)];
    if (!to) return;
    e.preventDefault();
    open(to[0]);
  };
  return (
    <section class="seeds" ref={ref}>
      <p aria-live="polite"><b>{runs.length < SEED_COUNT ? `${runs.length} of ${SEED_COUNT} seeds` : `${SEED_COUNT} seeds`}: </b>
        {anomalous ? <em>{anomalous} with stale writes</em> : runs.length ? 'no stale writes' : 'running'}{max > 0 && <>; {by ? `${LABELS[by]} ${range}` : `${range} per run`}</>}.</p>
      {width > 0 && runs.length > 0 && (
        <svg width={width} height={height + 22} tabindex={0} role="group" aria-label={`Seed ${seed}; the arrow keys open the next run`} onKeyDown={step}>
          <path class="ground" d={`M${left - 4} ${height}H${width - 16}`} />
          {ticks(0, high, width < 560 ? 3 : 6).filter((v) => by || Number.isInteger(v)).map((v) => <text key={v} x={x(v)} y={height + 16} text-anchor={v ? 'middle' : 'start'}>{v || by === 0 ? format(v) : '0'}</text>)}
          {dots.map(({ runSeed, outcome, column, above }) => (
            <circle key={runSeed} role="button" tabindex={-1} aria-pressed={runSeed === seed} class={`${outcome[0] ? 'anomalous' : ''} ${runSeed === seed ? 'now' : ''}`} r="3.6" onClick={() => open(runSeed)}
              cx={column * DOT + 4} cy={height - 6 - above * DOT}><title>{`Seed ${runSeed}: ${LABELS[by]} ${format(outcome[by])}`}</title></circle>
          ))}
        </svg>
      )}
    </section>
  );
}
