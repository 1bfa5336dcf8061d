/** The program behind `npm run bench -- availability`. Its arguments are the number of runs, a checkout and the faults. */
import { FAULTS } from './faults.ts';
import { measureAvailability } from './measure-availability.ts';
import { formatFault, TABLE_HEADER, type RunResult } from './report.ts';

const [count, checkout, ...selected] = process.argv.slice(2);

async function run(): Promise<void> {
  const all = Object.keys(FAULTS);
  const unknown = selected.find((name) => !all.includes(name));
  if (unknown !== undefined)
    throw new Error(`Unknown fault "${unknown}". Choose from: ${all.join(' ')}`);
  const names = all.filter((name) => selected.length === 0 || selected.includes(name));
  const runs: RunResult[] = [];
  while (runs.length < Number(count)) {
    process.stderr.write(`Running availability (${runs.length + 1} of ${count}) ...\n`);
    runs.push(await measureAvailability(names, checkout));
  }
  if (runs.length > 1) {
    process.stderr.write(`The worst of ${count} runs:\n${TABLE_HEADER}`);
    for (const name of names)
      process.stderr.write(
        formatFault(
          name,
          runs.flatMap(({ faults }) => faults[name] ?? []),
        ),
      );
  }
  process.stderr.write('+ marks an outage that lasted until the repair.\n');
  process.stdout.write(`${JSON.stringify({ scenario: 'availability', runs })}\n`);
  const problems = runs.flatMap((result) => result.problems);
  if (problems.length > 0) throw new Error(`Problems:\n  ${problems.join('\n  ')}`);
}

await run().catch((error: Error) => {
  process.stderr.write(`${error.message}\n`);
  process.exitCode = 1;
});
