/**
 * Generates docs/reference/metrics.md from the metric definitions and the alert rules. It parses the source code,
 * because a running server only exports metrics for the features that are in use.
 */
import { globSync, readFileSync } from 'node:fs';
import { parseSync, Visitor, type Node, type ObjectExpression } from 'oxc-parser';
import { parse } from 'yaml';
import { code, renderPage, renderTable, toSentence } from './markdown.ts';

interface Metric {
  readonly name: string;
  readonly type: string;
  readonly help: string;
  readonly labels: readonly string[];
}

interface AlertRule {
  readonly alert: string;
  readonly expr: string;
  readonly for: string;
  readonly labels: { readonly severity: string };
  readonly annotations: { readonly summary: string; readonly what_to_do: string };
}

const ALERTS = 'deploy/monitoring/alerts.yml';
const INTRODUCTION = `# Metrics and alerts

Each node serves these metrics at \`GET /metrics\`, in Prometheus format. A metric appears only on nodes that run its
component. For setup and targets, see [Monitoring](../operate/monitoring.md).

Nodes also export the standard \`process_*\` and \`nodejs_*\` metrics for memory, CPU and the main event loop, both with
and without the prefix \`parley_process_\`.`;

export function metricsDocument(): string {
  const found = globSync(
    '{admin,api,broker,cluster,core,gateways,platform,server,services,storage-engine}/**/*.ts',
  )
    .filter((path) => !/\.test\.ts$|\/testing\//.test(path))
    .flatMap(findMetrics);
  const metrics = [...new Map(found.map((metric) => [metric.name, metric])).values()].toSorted(
    (a, b) => (a.name < b.name ? -1 : 1),
  );
  const section = (title: string, pattern: RegExp): string[] => [
    `## ${title}`,
    renderTable(
      ['Metric', 'Type', 'Labels', 'Description'],
      metrics
        .filter(({ name }) => pattern.test(name))
        .map((m) => [code(m.name), m.type, m.labels.map(code).join(', '), toSentence(m.help)]),
    ),
  ];
  const { groups } = parse(readFileSync(ALERTS, 'utf8')) as { groups: { rules: AlertRule[] }[] };
  return renderPage(`the metric definitions and ${ALERTS}`, [
    INTRODUCTION,
    ...section('Gateway metrics', /^parley_gateway_/),
    ...section('Store metrics', /^parley_store_/),
    ...section('Other metrics', /^parley_(?!gateway_|store_)/),
    '## Alerts',
    `These rules are defined in [alerts.yml](../../${ALERTS}). Severity \`page\` is urgent, and \`ticket\` can wait for working hours.`,
    ...groups.flatMap(({ rules }) => rules.flatMap(renderAlert)),
  ]);
}

function renderAlert({ alert, expr, for: duration, labels, annotations }: AlertRule): string[] {
  const summary = annotations.summary.replaceAll(/\{\{ \$(?:labels\.)?(\w+).*?\}\}/g, '`<$1>`');
  const when = duration === '0m' ? 'immediately' : `after ${duration}`;
  return [
    `### ${alert}`,
    `${toSentence(summary)} Fires ${when}, with severity ${code(labels.severity)}.`,
    `\`\`\`promql\n${expr}\n\`\`\``,
    annotations.what_to_do,
  ];
}

/** Finds calls to `counter`, `gauge` and `Histogram.samples`. Throws if a name or help text is not a constant. */
function findMetrics(path: string): Metric[] {
  const source = readFileSync(path, 'utf8');
  if (!/\b(counter|gauge|samples)\(/.test(source) || !source.includes('parley_')) return [];
  // A file can wrap `counter` and `gauge` to add a prefix to each name.
  const prefix = /`(parley_\w+_)\$\{name\}`/.exec(source)?.[1] ?? '';
  const constants = new Map<string, Node | null>();
  /** Maps each call to its labels, for calls of the form `{ ...counter(…), labels }`. */
  const labelsByCall = new Map<Node, Node | undefined>();
  const metrics: Metric[] = [];
  const resolve = (node: Node | null | undefined): string => {
    if (node?.type === 'Identifier') return resolve(constants.get(node.name));
    if (node?.type === 'Literal' && typeof node.value === 'string') return node.value;
    throw new Error(`${path}: a metric's name and help text must be string constants`);
  };
  new Visitor({
    VariableDeclarator({ id, init }) {
      if (id.type === 'Identifier') constants.set(id.name, init);
    },
    ObjectExpression(object) {
      for (const part of object.properties)
        if (part.type === 'SpreadElement')
          labelsByCall.set(part.argument, getProperties(object).get('labels'));
    },
    CallExpression(call) {
      const callee = call.callee.type === 'MemberExpression' ? call.callee.property : call.callee;
      if (callee.type !== 'Identifier' || !/^(counter|gauge|samples)$/.test(callee.name)) return;
      const isHistogram = callee.name === 'samples';
      const name = resolve(call.arguments[0]);
      const labels = isHistogram ? call.arguments[2] : labelsByCall.get(call);
      metrics.push({
        name: name.startsWith('parley_') ? name : `${prefix}${name}`,
        type: isHistogram ? 'histogram' : callee.name,
        help: resolve(call.arguments[1]),
        labels: labels?.type === 'ObjectExpression' ? [...getProperties(labels).keys()] : [],
      });
    },
  }).visit(parseSync(path, source).program);
  return metrics;
}

function getProperties({ properties }: ObjectExpression): Map<string, Node> {
  return new Map(
    properties.flatMap((part): [string, Node][] =>
      part.type === 'Property' && part.key.type === 'Identifier'
        ? [[part.key.name, part.value]]
        : [],
    ),
  );
}
