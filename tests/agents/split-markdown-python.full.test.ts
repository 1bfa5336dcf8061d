// @requires python
// @covers clients/server-python/src/parley/_split_markdown.py tests/agents/split-markdown.cases.json
import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { describe } from 'mocha';
import { testSplitCases } from './split-cases.ts';

const MODULE = fileURLToPath(
  new URL('../../clients/server-python/src/parley/_split_markdown.py', import.meta.url),
);
const SCRIPT =
  'import json, runpy, sys; print(json.dumps(runpy.run_path(sys.argv[1])["split_markdown"](sys.stdin.read())))';

describe('splitting a long answer in Python', () => {
  testSplitCases((input) => {
    const output = execFileSync('python3', ['-c', SCRIPT, MODULE], { input, encoding: 'utf8' });
    return JSON.parse(output) as [string, string];
  });
});
