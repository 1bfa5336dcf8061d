/**
 * The `decode-budget` scenario: compares the CPU time for rejecting a body of empty elements with the time for decoding
 * plain text of the same size. It runs without a server, whose work for both bodies would bring the ratio closer to 1.
 */
import {
  decodeBody,
  delimit,
  FORMATS,
  generateFloods,
  TABLE_METHODS,
  type Format,
} from '../../api/codecs/testing/flood-bodies.ts';
import { ParleyError } from '../../core/errors.ts';
import { TextSchema } from '../../proto/gen/parley/v1/content_pb.ts';
import type { BenchOptions, Report } from '../options.ts';

/** The compiler is warmed up with the methods of this service, which have every kind of field. */
const WARM_UP_SERVICE = 'Conversations.';

export function runDecodeBudget({ turns }: BenchOptions): Report {
  const report: Record<string, unknown> = { methods: TABLE_METHODS.length };
  for (const format of FORMATS) {
    Array.from(measureFloods(format, turns, WARM_UP_SERVICE));
    const results = [...measureFloods(format, turns)].toSorted((a, b) => b.ratio - a.ratio);
    const ratioMedian = results[results.length >> 1]?.ratio;
    report[format] = {
      bodies: results.length,
      ratioMax: results[0]?.ratio,
      ratioMedian,
      worst: results.slice(0, 3),
    };
  }
  return report;
}

function* measureFloods(
  format: Format,
  turns: number,
  prefix = '',
): Generator<Report & { ratio: number }> {
  for (const method of TABLE_METHODS.filter(({ name }) => name.startsWith(prefix))) {
    const words = Buffer.alloc(method.bytesMax - 11, 'plain text ');
    const text =
      format === 'json' ? Buffer.from(`{"body":"${words.toString()}"}`) : delimit(1, words);
    const textUs = measureCpuUs(turns, () => decodeBody(TextSchema, format, text));
    for (const [field, flood] of generateFloods(method, format)) {
      const body = `${method.name}: ${field}`;
      const floodUs = measureCpuUs(turns, () => {
        try {
          decodeBody(method.input, format, flood);
        } catch (error) {
          if (error instanceof ParleyError && error.details['limit'] === 'decode-budget') return;
        }
        throw new TypeError(`the decode budget did not reject ${body} in ${format}`);
      });
      yield { body, floodUs, textUs, ratio: Math.round((100 * floodUs) / textUs) / 100 };
    }
  }
}

/** Returns the lowest CPU time of a call in microseconds, because the process's background threads only add to it. */
function measureCpuUs(turns: number, run: () => unknown): number {
  const samples = Array.from({ length: turns }, () => {
    const before = process.cpuUsage();
    run();
    const { user, system } = process.cpuUsage(before);
    return user + system;
  });
  return Math.min(...samples);
}
