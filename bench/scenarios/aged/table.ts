/** Formats the result of `aged` as a Markdown table, with the worst ratio first. */
import type { AgedReport } from './aged.ts';
import type { Cost } from './meter.ts';

/** The large workspace must exceed both for an answer to grow. Page tokens alone stay below `bytes`. */
const GROWTH = { factor: 1.5, bytes: 5000 };

export function formatTable(report: AgedReport & { readonly against?: AgedReport }): string {
  const { usual = {}, large = {}, against } = report;
  const rows = Object.keys({ ...usual, ...large }).map((name) => {
    const [small, big] = [usual[name], large[name]];
    const ratio = getFigure(big) / getFigure(small);
    const grows =
      small &&
      big &&
      big.p99Ms === undefined &&
      big.bytes > Math.max(small.bytes * GROWTH.factor, GROWTH.bytes);
    const cells = [
      name,
      formatCost(small),
      formatCost(big),
      formatNumber(ratio),
      grows ? 'yes' : '',
    ];
    if (against) {
      const [own, other] = big ? [big, against.large?.[name]] : [small, against.usual?.[name]];
      cells.push(formatCost(other), formatNumber(getFigure(own) / getFigure(other)));
    }
    return { cells, ratio: ratio || 0 };
  });
  const header = ['Operation', 'Usual', 'Large', 'Ratio', 'Answer grows'];
  if (against) header.push('Other checkout', 'Ratio to it');
  const sorted = rows.sort((a, b) => b.ratio - a.ratio).map(({ cells }) => cells);
  return [header, header.map(() => '---'), ...sorted]
    .map((cells) => `| ${cells.join(' | ')} |\n`)
    .join('');
}

function getFigure(cost: Cost | undefined): number {
  return cost?.p99Ms ?? cost?.cpuMs ?? Number.NaN;
}

function formatCost(cost: Cost | undefined): string {
  if (cost === undefined) return '';
  const { cpuMs, bytes, requests, p99Ms } = cost;
  if (p99Ms !== undefined) return `P99 ${formatNumber(p99Ms)} ms`;
  const parts = [`${formatNumber(cpuMs)} ms`];
  if (bytes > 0) parts.push(`${formatNumber(bytes / 1000)} kB`);
  if (requests > 1) parts.push(`${requests} requests`);
  return parts.join(', ');
}

function formatNumber(value: number): string {
  if (!Number.isFinite(value)) return '';
  return value.toLocaleString('en', { maximumSignificantDigits: value < 10 ? 2 : 3 });
}
