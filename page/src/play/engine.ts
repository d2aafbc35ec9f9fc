// Calls to the engine, which runs in the Python process that served the page or, on a static site, in a web worker.
import type { Calls } from './setup';

type Ask = (call: string, text: string) => Promise<string>;

/** The static site's `index.html` names a worker; that of `leadersim play` does not. */
const { worker } = document.documentElement.dataset;
const send = worker ? inBrowser(worker) : inProcess();

/** The engine has answered, and rejects the scenario or the setup. */
export class Refusal extends Error {}
/** The server has stopped, or does not know this page. */
export class Unreachable extends Error {}

/** `source` is that of `Start`. If it is empty, the engine reads the file that it serves, or opens the course. */
export async function ask<Name extends keyof Calls>(call: Name, source: string, ...args: Parameters<Calls[Name]>): Promise<ReturnType<Calls[Name]>> {
  const reply = JSON.parse(await send(call, JSON.stringify([source, ...args])));
  if (reply?.error) throw new Refusal(reply.error);
  return reply;
}

/** Move the server's access token from the address to local storage. Return whether the address had one. */
export function takeToken(): boolean {
  const fragment = location.hash.slice(1), token = new URLSearchParams(fragment).get('token');
  if (!token) return false;
  localStorage.setItem('token', token);
  history.replaceState(history.state, '', '#' + fragment.split('&').filter((part) => !part.startsWith('token=')).join('&'));
  return true;
}

/** Call the local server. */
function inProcess(): Ask {
  return async (call, body) => {
    const answer = await fetch(call, { method: 'POST', headers: { 'X-Token': localStorage.getItem('token') ?? '' }, body }).catch(() => null);
    if (answer?.status === 403) throw new Unreachable('The server refused this page. Open the address that leadersim play printed, with its token.');
    if (!answer?.ok) throw new Unreachable('The server has stopped. Start it again with the same command, and paste its new address into this tab to keep your changes.');
    return answer.text();
  };
}

/** Call the worker, one request at a time. `glance` and `compare` go last, so that a drag waits for at most one of them. */
function inBrowser(address: string): Ask {
  type Request = { call: string; text: string; done: (answer: string) => void; fail: (error: Error) => void };
  const waiting: Request[] = [];
  let current: Request | undefined;
  const next = () => {
    current = waiting.splice(Math.max(0, waiting.findIndex(({ call }) => call !== 'glance' && call !== 'compare')), 1)[0];
    if (current) engine.postMessage([current.call, current.text]);
  };
  const engine = new Worker(address, { type: 'module' });
  engine.onmessage = ({ data }) => { current!.done(data); next(); };
  engine.onerror = ({ message }) => current?.fail(Error(`This browser cannot run Python: ${message || 'it is too old'}`));
  return (call, text) => new Promise((done, fail) => {
    waiting.push({ call, text, done, fail });
    if (!current) next();
  });
}
