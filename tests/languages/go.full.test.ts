// @requires go
// @covers clients/go
import { after, before, describe, it } from 'mocha';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { Example, SHORT_TOKENS } from './example.ts';

describe('the Go client', () => {
  const server = new ServerUnderTest(SHORT_TOKENS);
  const example = new Example('go');
  before(() => server.start());
  after(async () => {
    example.remove();
    await server.remove();
  });

  it('signs in, sends and follows messages across every disconnect', async () => {
    await example.run(example.findCommand('go tool'));
    await example.run('go build -o chat .');
    await example.runReadmeChat(server, 'go run .');
    await example.assertReceivesAll(server, ['./chat']);
  });
});
