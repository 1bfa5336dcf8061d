// @requires jdk
// @covers clients/java
/** Tests for Java services. The JDK's built-in HTTP client offers an h2c upgrade on every request to an http URL. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { after, before, describe, it } from 'mocha';
import { ServerUnderTest } from '../harness/server-under-test.ts';

const PROGRAM = fileURLToPath(new URL('../../clients/java/HttpProgram.java', import.meta.url));
const run = promisify(execFile);

describe('a Java program', () => {
  const server = new ServerUnderTest();
  before(() => server.start());
  after(() => server.remove());

  it('signs up, sends and reads with the JDK’s default HTTP client', async () => {
    const { stdout } = await run('java', [PROGRAM, server.url]);
    assert.match(stdout, /"sequence":1/);
    assert.match(stdout, /"content":"Hello from Java"/);
    assert.match(stdout, /^ready$/m);
    assert.match(stdout, /^WebSocket parley\.v1\.json$/m);
  });
});
