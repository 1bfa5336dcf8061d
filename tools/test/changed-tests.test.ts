import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { findChangedTests } from './changed-tests.ts';
import { parseTestFile } from './test-files.ts';

const OLD = 'old/a.full.test.ts';
const NEW = 'new/b.full.test.ts';
const CODE = "import { f } from './f.ts'; it('a b', () => f(1n, /x/, `t`, { start: 1 }));";

function isChanged(after: Record<string, string>): boolean {
  const files = Object.entries(after).map(([path, text]) => parseTestFile(path, text));
  const changed = findChangedTests(files, {
    paths: [OLD, ...Object.keys(after)],
    readBefore: (path) => (path === OLD ? CODE : undefined),
    readAfter: (path) => after[path],
  });
  return changed.length > 0;
}

describe('a test file', () => {
  it('is unchanged after a move, or an edit of its format, comments or imports', () => {
    const edited =
      'import { f, g } from "../g.ts"\n// Why.\nit(\n"a b", () => (f(1n, /x/, `t`, {start: 1,})))';
    for (const path of [OLD, NEW]) assert.equal(isChanged({ [path]: edited }), false);
  });

  it('is changed by any edit of its code, even if it also moves', () => {
    const edits = {
      'a b': 'a  b',
      '1n': '2n',
      '/x/': '/y/',
      '`t`': '`u`',
      ': 1': ': 2',
      '));': ')',
      'it(': "import './c.full.test.ts'; it(",
    };
    for (const path of [OLD, NEW])
      for (const [from, to] of Object.entries(edits))
        assert.ok(isChanged({ [path]: CODE.replace(from, to) }), to);
  });

  it('is changed if it is new, or moves to another tier', () => {
    assert.ok(isChanged({ [OLD]: CODE, [NEW]: CODE }));
    assert.ok(isChanged({ 'old/a.soak.test.ts': CODE }));
  });
});

describe('a path in a test file', () => {
  const DEEPER = 'old/sub/a.full.test.ts';

  /** In both revisions, the test file only names a path. A tool moves from `old/` to `new/`. */
  function isPathChanged(from: string, to: string, file = DEEPER): boolean {
    const before: Record<string, string> = { [OLD]: `run('${from}');`, 'old/tool.ts': '' };
    const after: Record<string, string> = { [file]: `run('${to}');`, 'new/tool.ts': '' };
    const changed = findChangedTests([parseTestFile(file, '')], {
      paths: Object.keys({ ...before, ...after }),
      readBefore: (path) => before[path],
      readAfter: (path) => after[path],
    });
    return changed.length > 0;
  }

  it('is unchanged if it leads to the same place after the test moves', () => {
    assert.equal(isPathChanged('..', '../..'), false);
    assert.equal(isPathChanged('.', '.'), false);
    assert.equal(isPathChanged('./data.json', '../data.json'), false);
  });

  it('is unchanged if it follows a file that moves', () => {
    assert.equal(isPathChanged('./tool.ts', '../new/tool.ts', OLD), false);
    assert.equal(isPathChanged('tool.ts', '../../new/tool.ts'), false);
    assert.equal(isPathChanged('old/tool.ts', 'new/tool.ts'), false);
  });

  it('is changed if it leads elsewhere, even with the same text', () => {
    assert.ok(isPathChanged('./data.json', '../other.json'));
    assert.ok(isPathChanged('./data.json', './data.json'));
    assert.ok(isPathChanged('./tool.ts', './tool.ts', OLD));
    assert.ok(isPathChanged('./tool.ts', '../new/tool.ts'));
  });
});
