// Builds the four bundles that Python serves and embeds. The first line of each holds a hash of the sources,
// so that tests/leadersim/play/test_page.py can detect a stale bundle without Node.
import { createHash } from 'node:crypto';
import { readFileSync, readdirSync, statSync } from 'node:fs';
import { build } from 'esbuild';

const files = readdirSync('src', { recursive: true }).map((name) => `src/${name}`).filter((name) => statSync(name).isFile());
const sources = createHash('sha256');
for (const name of [...files, 'build.mjs', 'package-lock.json'].sort()) sources.update(name + '\n').update(readFileSync(name));
const banner = `built by \`make -C page bundles\` from sources with a hash of ${sources.digest('hex')}`;
const notice = readFileSync('node_modules/preact/LICENSE', 'utf8').trim().replaceAll('\n', '\n  ');

const common = { bundle: true, minify: true, charset: 'utf8', target: 'es2022', logLevel: 'warning' };
for (const [source, out] of [
  ['src/element.tsx', '../analysis/render/lanes/lanes.js'],
  ['src/play/main.tsx', '../leadersim/_play/play.js'],
]) {
  await build({ ...common, entryPoints: [source], outfile: out, format: 'esm', jsx: 'automatic', jsxImportSource: 'preact',
    banner: { js: `/* ${banner}\n  With Preact:\n  ${notice} */` } });
}
for (const [source, out] of [['src/lanes.css', '../analysis/render/lanes/lanes.css'], ['src/play/play.css', '../leadersim/_play/play.css']]) {
  await build({ ...common, entryPoints: [source], outfile: out, banner: { css: `/* ${banner} */` } });
}
