/** `clone`: times the first `npm start` in a new clone of the checkout's last commit, with empty npm and compile caches. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { getLaunch } from '../../tests/harness/checkout.ts';
import type { Report } from '../options.ts';
import { waitForReadyUrl } from '../../tests/harness/ready-line.ts';
import { LOAD_SETTINGS } from '../../tests/harness/settings.ts';

const DEADLINE_MS = 600_000;
const POLL_MS = 200;

export async function runClone(): Promise<Report> {
  const cwd = mkdtempSync(join(tmpdir(), 'parley-bench-clone-'));
  try {
    execFileSync('git', ['clone', '--quiet', getLaunch().root, cwd]);
    return await measureFirstStart(cwd);
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}

async function measureFirstStart(cwd: string): Promise<Report> {
  const began = performance.now();
  const getElapsedMs = (): number => Math.round(performance.now() - began);
  const own = {
    NODE_COMPILE_CACHE: undefined,
    npm_config_cache: join(cwd, '.npm'),
    PARLEY_DATA_DIR: join(cwd, 'data'),
  };
  const child = spawn('npm', ['start'], {
    cwd,
    env: { ...process.env, ...LOAD_SETTINGS, ...own },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const exited = once(child, 'exit');
  try {
    const url = await waitForReadyUrl(child, DEADLINE_MS);
    const readyMs = getElapsedMs();
    while (!(await fetch(url, { method: 'HEAD' })).ok) {
      if (getElapsedMs() > DEADLINE_MS)
        throw new TypeError('the web client was not built: see the lines above');
      await sleep(POLL_MS);
    }
    return { readyMs, webClientMs: getElapsedMs() };
  } finally {
    child.kill();
    await exited;
  }
}
