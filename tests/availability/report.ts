/** The benchmark's results, and their table. */
import { CHAT, OPERATIONS, type Operation } from './probes.ts';

/** 0.01% of an average month. */
const MONTHLY_BUDGET_SECONDS = 263;

export type Seconds = Readonly<Partial<Record<Operation, number>>>;

export interface FaultResult {
  /** The duration of the fault. */
  readonly seconds: number;
  readonly outage: Seconds;
  readonly untilRepaired: readonly Operation[];
  readonly afterRepair: Seconds;
  readonly promotionSeconds?: number;
  readonly afterPromotion?: Seconds;
  /** The most database connections of one node. */
  readonly connections: number;
  /** Every client's outages, in seconds since the fault began. */
  readonly periods: readonly string[];
  /** The errors that clients saw. */
  readonly errors: readonly string[];
  /** Violations that no fault excuses. */
  readonly problems: readonly string[];
}

export interface RunResult {
  readonly faults: Readonly<Record<string, FaultResult>>;
  readonly acknowledged: { readonly messages: number; readonly files: number };
  readonly problems: readonly string[];
}

export const TABLE_HEADER: string = formatLine('seconds of outage', [
  ...OPERATIONS,
  'connections',
  'perMonth',
]);

/** Formats the worst of the results in each column. */
export function formatFault(name: string, results: readonly FaultResult[]): string {
  const getWorst = (read: (result: FaultResult) => number | undefined): number =>
    Math.max(...results.map((result) => read(result) ?? 0));
  const isUnrecovered = (operation: Operation): boolean =>
    results.some(({ untilRepaired }) => untilRepaired.includes(operation));
  const getRow = (field: 'outage' | 'afterRepair' | 'afterPromotion'): string[] =>
    OPERATIONS.map((operation) => {
      const mark = field === 'outage' && isUnrecovered(operation) ? '+' : '';
      return `${getWorst((result) => result[field]?.[operation])}${mark}`;
    });
  const chatSeconds = getWorst(({ outage, afterRepair }) =>
    Math.max(...CHAT.map((operation) => (outage[operation] ?? 0) + (afterRepair[operation] ?? 0))),
  );
  const perMonth = chatSeconds === 0 ? 'any' : Math.floor(MONTHLY_BUDGET_SECONDS / chatSeconds);
  const promotion = getWorst(({ promotionSeconds }) => promotionSeconds);
  return [
    formatLine(`${name}, ${getWorst(({ seconds }) => seconds)} s`, [
      ...getRow('outage'),
      getWorst(({ connections }) => connections),
      CHAT.some(isUnrecovered) ? '-' : perMonth,
    ]),
    promotion > 0
      ? formatLine(`  after promotion at ${promotion} s`, getRow('afterPromotion'))
      : '',
    formatLine('  after repair', getRow('afterRepair')),
  ].join('');
}

function formatLine(label: string, cells: readonly (string | number)[]): string {
  const padded = cells.map((cell, i) =>
    String(cell).padStart(Math.max(5, OPERATIONS[i]?.length ?? 11)),
  );
  return `${label.padEnd(29)}${padded.join(' ')}\n`;
}
