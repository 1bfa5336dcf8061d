import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { describe, it } from 'mocha';
import {
  parseAcceptanceCases,
  findCitations,
  findRequirementProblems,
  parseConformanceCases,
  shouldScan,
  parseRequirements,
  parseSdkInvariants,
  REQUIREMENT_PAGES,
} from './citations.ts';

const ROOT = new URL('..', import.meta.url);

function listCitations(path: string, text: string): string[] {
  return findCitations(path, text).map(({ what, title }) => `${what} | ${title}`);
}

describe('citations', () => {
  it('a title names the rows and cases that its test proves', () => {
    const text = `it('the commit follows the sync (R016, R144; cases 5, 6 and 8–10)', () => {});`;
    const title = 'the commit follows the sync (R016, R144; cases 5, 6 and 8–10)';
    assert.deepEqual(
      listCitations('broker/x.test.ts', text),
      ['R016', 'R144', 'case 5', 'case 6', 'case 8', 'case 9', 'case 10'].map(
        (what) => `${what} | ${title}`,
      ),
    );
  });

  it('a range of rows is every row in it', () => {
    assert.deepEqual(listCitations('x.test.ts', `describe('R014–R016', () => {});`), [
      'R014 | R014–R016',
      'R015 | R014–R016',
      'R016 | R014–R016',
    ]);
  });

  it('a comment counts for the test below it', () => {
    const text = `
      // R030: what was queued comes at once.
      it('first', () => {});
      it(
        "second",
        () => { /* R031 */ },
      );`;
    assert.deepEqual(listCitations('x.test.ts', text), ['R030 | first', 'R031 | ']);
  });

  it('a title in quotes of any kind is read whole, with escaped quotes inside', () => {
    assert.deepEqual(listCitations('x.test.ts', "it('it\\'s R001', f); it(`R002 ${'x'}`, f);"), [
      "R001 | it's R001",
      "R002 | R002 ${'x'}",
    ]);
  });

  it('a case in a browser test is one of the client’s, elsewhere one of the protocol’s', () => {
    const text = `it('case 5 holds', f); it('web case 9', f);`;
    assert.deepEqual(listCitations('tests/browser/chat.sys.test.ts', text), [
      'web case 5 | case 5 holds',
      'web case 9 | web case 9',
    ]);
    assert.deepEqual(listCitations('tests/system/chat.sys.test.ts', text), [
      'case 5 | case 5 holds',
      'web case 9 | web case 9',
    ]);
  });

  it('the SDK’s invariants are cited by the clients and by what crosses rooms, nowhere else', () => {
    const text = `describe('S4 one transaction, S3-bucket and S20 are none', f);`;
    const title = 'S4 one transaction, S3-bucket and S20 are none';
    assert.deepEqual(listCitations('clients/sdk/src/outbox.test.ts', text), [`S4 | ${title}`]);
    assert.deepEqual(listCitations('broker/x.test.ts', text), []);
  });

  it('the same number under the same title counts once', () => {
    assert.deepEqual(listCitations('x.test.ts', `/* R001 R001 */ it('R001 of R001', f);`), [
      'R001 | R001 of R001',
    ]);
  });

  it('tests, shared suites, simulations and benches may cite; product code may not', () => {
    for (const path of [
      'core/ids.test.ts',
      'cluster/links/link-contract.ts',
      'tests/sim/simulation.ts',
    ])
      assert.ok(shouldScan(path), path);
    for (const path of [
      'core/ids.ts',
      'tools/citations.ts',
      'services/accounts/identity/profiles/profiles.ts',
    ])
      assert.ok(!shouldScan(path), path);
  });

  it('rows and cases are read from the documents, and prose about them is not', () => {
    assert.deepEqual(
      parseRequirements('R002 no\n| ID | Text |\n| R001 | Send. | Met | None |\n| R003 | Keep. |'),
      [
        { row: 'R001', text: 'Send.', status: 'Met', tests: 'None' },
        { row: 'R003', text: 'Keep.', status: '', tests: '' },
      ],
    );
    assert.deepEqual(
      parseConformanceCases(
        '1 prose\ntext\n```\n1 both first -> one order\n2 again, the same\n```\n3 x',
      ),
      [
        { row: 'case 1', text: 'both first -> one order' },
        { row: 'case 2', text: 'again, the same' },
      ],
    );
    const client = '- S1 Key.\n- S12 Two.\n1. no\n## Acceptance\n1. Send: fast.\n2. Twice: once.';
    assert.deepEqual(
      [...parseSdkInvariants(client), ...parseAcceptanceCases(client)].map(({ row }) => row),
      ['S1', 'S12', 'web case 1', 'web case 2'],
    );
  });
});

describe('the requirements', () => {
  it('each have a status and name tests that exist', () => {
    const pages = REQUIREMENT_PAGES.map((page) => readFileSync(new URL(page, ROOT), 'utf8'));
    const requirements = pages.flatMap(parseRequirements);
    assert.ok(requirements.length > 150, `found only ${requirements.length} requirements`);
    assert.doesNotMatch(pages.join('\n'), /^[-*] R\d{3}/m, 'a requirement is outside the tables');
    assert.deepEqual(
      findRequirementProblems(requirements, (path) => existsSync(new URL(path, ROOT))),
      [],
    );
  });

  it('are reported if a status, size or test is missing, or an ID repeats', () => {
    const test = '[a](../../a.test.ts)';
    const page = [
      `| R001 | Text. | Met | ${test} |`,
      '| R002 | Text. | **Unmet**. Reason. | None |',
      `| R003 | Text. | **Measured** with 10 users. | ${test} |`,
      `| R004 | Text. | | ${test} |`,
      `| R005 | Text. | **Measured** | ${test} |`,
      '| R006 | Text. | Met | None |',
      `| R007 | Text. | Met | ${test}, [gone](../../gone.test.ts) |`,
      '| R008 | Text. | Met | [a](../../a.ts) |',
      `| R001 | Text. | Met | ${test} |`,
    ].join('\n');
    assert.deepEqual(
      findRequirementProblems(parseRequirements(page), (path) => path.startsWith('a.')),
      [
        'R004 needs the status Met, Measured, Modeled or Unmet',
        'R005 needs a size, as in "Measured with 100 users"',
        'R006 needs a link to a test, or "None" if it is unmet',
        'R007 names gone.test.ts, which does not exist',
        'R008 names a.ts, which is not a test or benchmark',
        'R001 is listed twice',
      ],
    );
  });
});
