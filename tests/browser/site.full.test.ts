// @requires chromium
// @covers tools/site docs/README.md
/** The documentation site, opened from disk in a browser without network access. */
import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { after, afterEach, before, describe, it } from 'mocha';
import { chromium, type Browser, type Page } from 'playwright-core';
import { buildSite } from '../../tools/site/site.ts';
import { findChromium } from './chromium.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));

describe('the documentation site', () => {
  let folder = '';
  let files: string[] = [];
  let browser: Browser;
  const problems: string[] = [];

  before(async () => {
    folder = mkdtempSync(join(tmpdir(), 'parley-site-'));
    assert.deepEqual(buildSite({ root: ROOT, folder }).deadLinks, []);
    files = readdirSync(folder, { recursive: true, encoding: 'utf8' });
    browser = await chromium.launch({ executablePath: findChromium() ?? '' });
  });

  afterEach(() => assert.deepEqual(problems.splice(0), []));

  after(async () => {
    await browser?.close();
    rmSync(folder, { recursive: true, force: true });
  });

  it('links only to existing pages and headings', () => {
    const pages = new Map(
      files
        .filter((file) => file.endsWith('.html'))
        .map((file) => [file, readFileSync(join(folder, file), 'utf8')]),
    );
    assert.ok(pages.size > 50);
    const dead = [...pages].flatMap(([file, html]) =>
      [...html.matchAll(/<[^<>]+ (?:href|src)="(?!https?:|mailto:)([^"#]*)#?([^"]*)"/g)]
        .filter(([, path = '', anchor = '']) => {
          const target = path === '' ? file : join(file, '..', decodeURI(path));
          if (anchor === '') return !files.includes(target);
          return pages.get(target)?.includes(` id="${decodeURI(anchor)}"`) !== true;
        })
        .map(([link]) => `${file}: ${link}`),
    );
    assert.deepEqual(dead, []);
  });

  it('leads from a log message to its table row using only the keyboard', async () => {
    const page = await opened('install/production.html', 1280);
    await page.keyboard.press('/');
    await page.keyboard.type('the disk is nearly full: sends are rejected');
    await page.locator('.found a').first().waitFor();
    await page.keyboard.press('ArrowDown');
    await page.keyboard.press('Enter');
    await page.waitForURL(/troubleshooting\.html#/);
    assert.match(await page.locator('tr:target').innerText(), /Free (up )?(disk )?space/);
  });

  it('finds tasks by question, settings by name and misspelled words, and reports when nothing matches', async () => {
    const page = await opened('index.html', 1280);
    const queries = {
      'how do I invite users': 'administer/users.html',
      PARLEY_SMTP_URL: 'configuration.html#parley_smtp_url',
      keyclaok: 'sso.html',
    };
    for (const [query, place] of Object.entries(queries)) {
      await page.getByRole('searchbox').fill(query);
      await page.locator(`.found li:nth-child(-n + 3) a[href*="${place}"]`).first().waitFor();
    }
    await page.getByRole('searchbox').fill('(qqqzzzxxx');
    assert.match(await page.getByRole('status').innerText(), /^No results for “\(qqqzzzxxx”/);
  });

  it('ranks the right page first for common search terms', async () => {
    const page = await opened('index.html', 1280);
    const pages = {
      troubleshooting: 'operate/troubleshooting',
      SSO: 'administer/sso',
      '2FA': 'administer/passwords-and-2fa',
      'rate limit': 'reference/limits',
      retention: 'administer/retention-and-privacy',
      'link preview': 'build/protocol-messages',
      failover: 'concepts/nodes-and-shards',
      k6: 'operate/load-testing',
    };
    const found: Record<string, string | undefined> = {};
    for (const query of Object.keys(pages)) {
      await page.getByRole('searchbox').fill(query);
      const href = await page.locator('.found a').first().getAttribute('href');
      found[query] = /([\w-]+\/[\w-]+)\.html/.exec(href ?? '')?.[1];
    }
    assert.deepEqual(found, pages);
  });

  it('opens the menu on a phone, and fits every task and operations page to the screen width', async () => {
    const page = await opened('index.html', 360);
    await page.getByRole('button', { name: 'Menu' }).click();
    await page.getByRole('navigation').getByRole('link', { name: 'Invite users' }).click();
    await page.getByRole('heading', { level: 1, name: 'Invite users' }).waitFor();
    for (const file of files.filter((name) =>
      /^(install\/|operate\/|administer\/|reference\/(configuration|api|cli|metrics))/.test(name),
    )) {
      await page.goto(pathToFileURL(join(folder, file)).href);
      assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 360, file);
    }
  });

  async function opened(file: string, width: number): Promise<Page> {
    const page = await browser.newPage({ viewport: { width, height: 800 }, offline: true });
    page.on('pageerror', ({ message }) => problems.push(message));
    page.on('request', (request) => {
      if (!/^(file|data):/.test(request.url())) problems.push(request.url());
    });
    await page.goto(pathToFileURL(join(folder, file)).href);
    return page;
  }
});
