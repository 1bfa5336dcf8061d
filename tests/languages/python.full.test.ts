// @requires python
// @covers clients/python
import { after, before, describe, it } from 'mocha';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { Example, SHORT_TOKENS } from './example.ts';

describe('the Python client', () => {
  const server = new ServerUnderTest(SHORT_TOKENS);
  const example = new Example('python');
  before(() => server.start());
  after(async () => {
    example.remove();
    await server.remove();
  });

  it('signs in, sends and follows messages across every disconnect', async () => {
    await example.run('python3 -m venv venv && venv/bin/pip install --quiet -r requirements.txt');
    await example.run(`PATH=venv/bin:$PATH; ${example.findCommand('python -m grpc_tools')}`);
    await example.runReadmeChat(server, 'python chat.py', 'PATH=venv/bin:$PATH');
    await example.assertReceivesAll(server, ['venv/bin/python', 'chat.py']);
  });
});
