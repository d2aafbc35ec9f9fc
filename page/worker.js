// Runs the engine in a web worker with Pyodide, and answers the same calls as the server of `leadersim play`.
import { loadPyodide } from './python/pyodide.mjs';

// The 10 MB WebAssembly file is stored compressed, because a static server may not compress it.
const originalFetch = self.fetch;
self.fetch = async (address, ...options) => {
  if (!String(address).endsWith('.wasm')) return originalFetch(address, ...options);
  const packed = await originalFetch(`${address}.packed`);
  return new Response(packed.body.pipeThrough(new DecompressionStream('gzip')), { headers: { 'Content-Type': 'application/wasm' } });
};

async function begin() {
  const [python, libraries] = await Promise.all([loadPyodide(), originalFetch('python/libraries.tar.packed').then((response) => response.arrayBuffer())]);
  python.unpackArchive(libraries, 'gztar', { extractDir: '/libraries' });
  return python.runPython(`
    import sys
    sys.path.insert(0, "/libraries")
    from leadersim._play.playground import CALLS, open_source, reply
    calls = {call: (lambda source, *arguments, call=call: getattr(open_source(source), call)(*arguments)) for call in CALLS}
    lambda call, arguments: reply(calls[call], arguments)
  `);
}

const engine = begin();
onmessage = ({ data: [call, args] }) => engine.then((answer) => answer(call, args))
  .catch(({ message }) => JSON.stringify({ error: `Python does not run in this browser. ${message.trim().split('\n').at(-1)}` })).then(postMessage);
