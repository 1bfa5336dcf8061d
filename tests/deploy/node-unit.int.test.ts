/** Runs the command of each `parley@.service` with `printenv` in place of the server. */
import assert from 'node:assert/strict';
import { execSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { describe, it } from 'mocha';

function readHostLabel(path: string, overrides: Record<string, string> = {}): string {
  const unit = readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8')
    .replaceAll('%H', 'name-before-dhcp')
    .replaceAll('$$', '$')
    .replace(/\/\S+\/parley start/, 'printenv PARLEY_NODE_HOST');
  const env: NodeJS.ProcessEnv = { PATH: process.env['PATH'] };
  for (const [, name = '', value] of unit.matchAll(/^Environment=(\w+)=(.*)$/gm)) env[name] = value;
  const [, command = ''] = /^ExecStart=(.*)$/m.exec(unit) ?? [];
  return execSync(command, { env: { ...env, ...overrides }, encoding: 'utf8' }).trim();
}

describe('the host label of a systemd instance', () => {
  for (const path of ['deploy/parley@.service', 'deploy/debian/parley@.service'])
    it(`is the hostname when the node starts, unless it is overridden: ${path}`, () => {
      assert.equal(readHostLabel(path), hostname());
      assert.equal(readHostLabel(path, { PARLEY_NODE_HOST: 'chat-1' }), 'chat-1');
    });
});
