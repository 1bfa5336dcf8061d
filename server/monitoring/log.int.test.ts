import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { describe, it } from 'mocha';

describe('the log', () => {
  it('emits no terminal control sequences, regardless of untrusted input', () => {
    // A single-character escape (U+009B), DEL, Unicode line separators, and a text direction override.
    const sent = 'a\u009b2J\u007f\u0085\u2028\u202eb\u2066 Zoë 漢';
    const program = `import { createLogger } from './server/monitoring/log.ts';
      createLogger('info', 'main').with({ user: ${JSON.stringify(sent)} }).warn(${JSON.stringify(sent)});`;
    const { stderr } = spawnSync(process.execPath, ['--input-type=module', '--eval', program], {
      cwd: new URL('../..', import.meta.url),
      encoding: 'utf8',
    });
    assert.match(stderr, /^[^\p{Cc}\p{Zl}\p{Zp}\p{Cf}]+ Zoë 漢"\}\n$/u);
    const { user, msg } = JSON.parse(stderr) as Record<string, string>;
    assert.deepEqual([user, msg], [sent, sent]);
  });
});
