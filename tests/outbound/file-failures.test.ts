import { startFiles } from './drivers/files.ts';
import { describeFailureContract } from './failure-contract.ts';

for (const [title, service, failure] of [
  ['a virus scanner that reports errors', 'scanner', 'unscanned'],
  ['a virus scanner that reports errors as threats', 'scanner', 'rejected'],
  ['a virus scanner that hangs', 'scanner', 'interrupted'],
  ['a file store that reports errors', 'store', 'postponed'],
  ['a file store that hangs', 'store', 'interrupted'],
] as const)
  describeFailureContract(title, (scenario) => startFiles(scenario, service, failure));

describeFailureContract('a file type filter that also reports errors as threats', (scenario) =>
  startFiles(scenario, 'scanner', 'rejected', true),
);
