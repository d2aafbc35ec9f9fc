// The main timeouts of the selected protocol. Each protocol keeps its own changes.
import { useLayoutEffect, useRef } from 'preact/hooks';
import type { Timeout } from './setup';
import { type State, change, now } from './state';

/** Return the name of a timeout in words, its unit, and the number of those in a second. */
function describe({ name, seconds, values }: Timeout) {
  const isShort = seconds && values[0] < 1;
  return { label: name.replace('_milliseconds', '').replaceAll('_', ' '), unit: isShort ? 'ms' : seconds ? 's' : '', scale: isShort ? 1000 : 1 };
}

/** Return the timeouts of a protocol, as the engine has derived them from those that were entered. */
function timeoutsOf({ start, setup, view, of }: State, protocol: string): Timeout[] {
  const entered = setup.timeouts[protocol], derived = view.timeouts[protocol];
  if (!entered) return start.timeouts[protocol];
  if (derived && of.timeouts[protocol] === entered) return derived;
  // The engine has not answered yet, or has refused these values.
  return (derived ?? start.timeouts[protocol]).map((timeout) => {
    let values = timeout.values;
    if (entered[timeout.name]) values = entered[timeout.name];
    else if (timeout.is_main && entered.timeout) values = [entered.timeout[0], ...values.slice(1)];
    return { ...timeout, values, in_effect: values };
  });
}

/** Return a protocol's most important timeout for its tab, such as "election timeout 150–300 ms". */
export function describeTimeout(state: State, protocol: string): string {
  const [first] = timeoutsOf(state, protocol);
  if (!first) return '';
  const { label, unit, scale } = describe({ ...first, values: first.in_effect });
  return `${label} ${first.in_effect.map((value) => +(value * scale).toPrecision(5)).join('–')}\u00a0${unit}`;
}

const isUnchanged = ({ name, values, is_kept }: Timeout, entered: Record<string, number[]>) => !entered[name] || (is_kept && entered[name].join() === values.join());

/** Set a timeout, or one end of its range. The main one is sent as `timeout`, from which the engine derives those that were not entered. */
function edit(protocol: string, { name, is_main, values: [original] }: Timeout, end: number, value: number) {
  const { [protocol]: before, ...others } = now().setup.timeouts, entered = { ...before };
  const values = timeoutsOf(now(), protocol).find((timeout) => timeout.name === name)!.values.map((old, i) => (i === end ? value : old));
  entered[name] = values;
  if (is_main && end === 0) {
    const keepsEnteredMaximum = before?.[name] !== undefined && value < values[1];
    if (!keepsEnteredMaximum) delete entered[name];
    if (value === original) delete entered.timeout;
    else entered.timeout = [value];
    for (const kept of now().start.timeouts[protocol].filter(({ is_kept }) => is_kept)) {
      if (entered.timeout) entered[kept.name] ??= kept.values;
      else if (isUnchanged(kept, entered)) delete entered[kept.name];
    }
  }
  change({ timeouts: Object.keys(entered).length ? { ...others, [protocol]: entered } : others });
}

export function Timeouts({ state }: { state: State }) {
  const { protocol, timeouts: { [protocol]: entered = {}, ...others } } = state.setup, current = timeoutsOf(state, protocol);
  return (
    <div class="timeouts" role="group" aria-label="Timeouts">
      {state.start.timeouts[protocol].map((timeout) => {
        const { name, doc } = timeout, { values } = current.find((each) => each.name === name) ?? timeout, { label, unit, scale } = describe(timeout);
        return (
          <span key={protocol + name} title={doc} class={!isUnchanged(timeout, entered) || (timeout.is_main && 'timeout' in entered) ? 'changed' : ''}>
            <span>{label}</span>
            {values.map((value, end) => <>
              {end > 0 && 'to'}
              <NumberInput value={+(value * scale).toPrecision(5)} label={[label, values.length > 1 && (end ? 'maximum' : 'minimum'), unit && `in ${unit}`].filter(Boolean).join(' ')}
                enter={(number) => edit(protocol, timeout, end, +(number / scale).toPrecision(9))} />
            </>)}
            <i>{unit}</i>
          </span>
        );
      })}
      {Object.keys(entered).length > 0 && <button class="link" onClick={() => change({ timeouts: others })}>Reset</button>}
    </div>
  );
}

/** The input is not controlled, so that a redraw does not undo what is being typed. */
function NumberInput({ value, label, enter }: { value: number; label: string; enter: (value: number) => void }) {
  const ref = useRef<HTMLInputElement>(null), show = () => void (ref.current!.value = String(value));
  useLayoutEffect(show, [value]);
  return <input ref={ref} type="number" inputMode="decimal" min="0" step="any" aria-label={label}
    onChange={({ currentTarget: { valueAsNumber } }) => (Number.isFinite(valueAsNumber) ? enter(valueAsNumber) : show())} />;
}
