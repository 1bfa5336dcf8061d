// @requires jdk maven
// @covers clients/java clients/kotlin
import { after, before, describe, it } from 'mocha';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { Example, SHORT_TOKENS } from './example.ts';

const CLASSPATH = 'org.apache.maven.plugins:maven-dependency-plugin:build-classpath';

describe('JVM clients', () => {
  const server = new ServerUnderTest(SHORT_TOKENS);
  before(() => server.start());
  after(() => server.remove());

  for (const [language, main] of [
    ['java', 'Chat'],
    ['kotlin', 'ChatKt'],
  ] as const)
    it(`${language}: signs in, sends and follows messages across every disconnect`, async () => {
      const example = new Example(language);
      try {
        await example.run(`mvn -q -B compile ${CLASSPATH} -Dmdep.outputFile=classpath`);
        const path = await example.run('cat classpath');
        await example.assertReceivesAll(server, [
          'java',
          '-cp',
          `target/classes:${path.trim()}`,
          main,
        ]);
      } finally {
        example.remove();
      }
    });
});
