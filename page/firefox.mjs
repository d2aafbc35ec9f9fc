// Opens a report and plays lesson 9 in the system's Firefox, and prints what it saw as JSON, for
// tests/e2e/test_firefox_browser.py. Playwright, which drives the other tests, needs a patched Firefox.
import { launch } from 'puppeteer-core';

const [executablePath, report, lesson] = process.argv.slice(2);
const browser = await launch({ browser: 'firefox', executablePath, defaultViewport: { width: 1280, height: 900 }, timeout: 90_000 });
try {
  const page = await browser.newPage(), seen = { errors: [] };
  page.setDefaultTimeout(60_000);
  page.on('pageerror', (error) => seen.errors.push(error.message));
  const read = async (selector) => (await page.waitForSelector(selector, { visible: true })).evaluate((element) => element.textContent);
  const click = async (selector) => (await page.waitForSelector(selector, { visible: true })).click();

  await page.goto(report);
  seen.rows = await page.$$eval('table:has(.bar) tr:has(td)', (rows) => rows.map((row) => [...row.cells].map((cell) => cell.textContent)));
  seen.bar_width = await page.$eval('.bar rect', (bar) => bar.getBoundingClientRect().width);
  await click('.cluster-toggle');
  seen.leader = await read('.node.is-leads');
  await page.setViewport({ width: 390, height: 844 });
  await page.waitForSelector('.stacked');
  seen.right_edge = await page.$$eval('td:has(.bar) ~ td', (cells) => Math.max(...cells.map((cell) => cell.getBoundingClientRect().right)));

  await page.setViewport({ width: 1280, height: 900 });
  await page.goto(lesson);
  await click('.choices label:last-child');
  await click('.transport [type=checkbox]');
  await page.select('.transport select', '10');
  await click('.predict .primary');
  seen.answer = await read('[data-step=answer] .answer');
  seen.log = await read('.log');
  console.log(JSON.stringify(seen));
} finally {
  await browser.close();
}
