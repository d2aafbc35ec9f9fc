// Opens the scenario that the address names. An address that the page wrote itself, and to which a reload or Back
// returns, may be outdated, so the saved work takes precedence. Any other is a link, and changes the work by one step.
import { fromAddress, isEqual, toAddress } from './address';
import { Refusal, Unreachable, ask } from './engine';
import { commit, notify, now, set, step } from './state';
import { loadWork, opensAnswer } from './work';

const EDITED = 'The served scenario has changed, and this is its new run. The Back button of your browser returns to the earlier one, with your changes.';
/** The entry of the history that the page has followed last. Only the page's own have a state, which says whether a reload reads the user's file again. */
let followed = { address: '', entry: null as { isServed: boolean } | null };
/** The source that the server has last named as its own. */
let served = '';

/** Carry on with a restarted server, whose address was pasted into this tab. The user's changes stay, unless it serves another scenario. */
export async function reconnect() {
  const { start: open, setup, leaving } = now();
  history.replaceState(followed.entry, '', '#' + (leaving ? followed.address : toAddress(open.source, setup)));
  const start = await ask('start', '').catch(() => null);
  await followAddress(served !== '' && start?.source !== served);
}

/** Open another lesson or example, as it was left in this tab. */
export const visit = (source: string) => { location.hash = `scenario=${source}`; };

/** Show the scenario that the address names. If the page `rereads` the user's file and that has changed, show the file instead. */
export async function followAddress(rereads: boolean) {
  const previous = followed, current = followed = { address: location.hash.slice(1), entry: history.state };
  const source = new URLSearchParams(current.address).get('scenario') ?? '', asksForServed = rereads || !source;
  set({ late: true, leaving: true });
  try {
    const start = await ask('start', rereads ? '' : source);
    if (followed !== current) return;
    if (asksForServed) served = start.source;
    const isEdited = rereads && source !== '' && source !== start.source;
    if (isEdited) {
      // The earlier scenario stays in the browser's history. A server of the course has no newer version of it.
      history.replaceState({ isServed: false }, '');
      if (start.lesson) return followAddress(false);
      history.pushState(null, '');
    }
    const address = isEdited ? '' : current.address, parts = new URLSearchParams(address), digest = parts.get('digest');
    const isLink = !current.entry && [...parts.keys()].some((key) => key !== 'scenario');
    const work = loadWork(start, address), setup = isLink ? fromAddress(address, start) : work.setup;
    const wasServed = current.entry?.isServed || (source === now().start?.source && previous.entry?.isServed);
    current.entry = { isServed: asksForServed || wasServed === true };
    history.replaceState(current.entry, '');
    set({ start, leaving: false, failure: null, error: '', notice: null, watching: false, view: undefined, panel: null, animation: null, cue: null, outcomes: {}, seeds: null });
    commit(work);
    if (!isEqual(setup, work.setup)) {
      step({ setup, acted: opensAnswer(setup, start) });
      notify('top', 'This is the setup of the link. Undo returns to the one that you had before.');
    }
    set({ promised: digest ? { of: now().setup, digest } : null });
    if (isEdited) notify('top', EDITED);
  } catch (error) {
    if (followed !== current) return;
    let culprit: 'file' | 'link' | 'server' = error instanceof Unreachable ? 'server' : 'link';
    if (error instanceof Refusal && asksForServed) culprit = 'file';
    set({ failure: { text: (error as Error).message, culprit } });
  }
}
