/** The server page, which shows the nodes and the data that they maintain besides the log. */
import type { ReactNode } from 'react';
import type { Cluster, ClusterNode } from './contract.ts';
import { canDrain, getNodeStatus, getOutageScope } from './health.ts';
import { ALWAYS, useQuery, useAdmin, type AdminMethod } from './admin-client.ts';
import { ActionButton, DetailList, Section, formatBytes, ErrorMessage } from './components.tsx';
import { adminStrings } from './admin-strings.ts';

export function Server(): ReactNode {
  const { answer: cluster = {}, error, refetch } = useQuery('GetCluster', {}, ALWAYS);
  const { nodes = [] } = cluster;
  const isAlone = nodes.length === 1;
  const standstill = getOutageScope(cluster);
  return (
    <>
      {standstill !== 'none' && (
        <div className="admin-state" role="status">
          <b>{adminStrings.standstill[standstill]}</b>
          {!isAlone && <span>{adminStrings.standstillMore}</span>}
        </div>
      )}
      <Section title={adminStrings.nodes}>
        <ErrorMessage text={error} onRetry={refetch} />
        {isAlone ? (
          <p className="muted">{adminStrings.oneNode}</p>
        ) : (
          <ul className="admin-rows">
            {nodes.map((node) => (
              <NodeRow key={node.node} node={node} cluster={cluster} onChange={refetch} />
            ))}
          </ul>
        )}
      </Section>
      <SearchIndexStatus />
    </>
  );
}

interface NodeRowProps {
  readonly node: ClusterNode;
  readonly cluster: Cluster;
  readonly onChange: () => void;
}

function NodeRow({ node: info, cluster, onChange }: NodeRowProps): ReactNode {
  const operator = useAdmin();
  const { node, address = '', unreachable = '', state, shardsLed = 0, entriesBehind = 0 } = info;
  const status = getNodeStatus(info);
  const facts = [
    unreachable,
    ...(status === 'notReady' ? (state?.notReady ?? []) : []),
    status !== 'away' && shardsLed > 0 ? adminStrings.leads(shardsLed) : '',
    entriesBehind > 0 ? adminStrings.behind(entriesBehind) : '',
    state?.version ?? '',
  ].filter((fact) => fact !== '');
  const call = async (method: AdminMethod): Promise<void> => {
    await operator.call(method, { node });
    onChange();
  };
  return (
    <li className={status === 'away' ? 'admin-row away' : 'admin-row'}>
      <span className="stack grow">
        <span className="name clip">
          {adminStrings.node(node)} <span className="muted">{address}</span>
        </span>
        <span className="under">
          <span className={status === 'serves' ? undefined : 'bad'}>
            {adminStrings.standings[status]}
          </span>
          {facts.map((fact) => ` · ${fact}`).join('')}
        </span>
      </span>
      {status === 'drained' && (
        <ActionButton label={adminStrings.undrain} act={() => call('UndrainNode')} />
      )}
      {canDrain(info, cluster) && (
        <ActionButton
          label={adminStrings.drain}
          confirm={[adminStrings.askDrain(node), adminStrings.askDrainMore]}
          act={() => call('DrainNode')}
        />
      )}
    </li>
  );
}

function SearchIndexStatus(): ReactNode {
  const operator = useAdmin();
  const { answer, error, refetch } = useQuery(
    'GetSearch',
    {},
    ({ shardsWhole, shards }) => shardsWhole !== shards,
  );
  return (
    <Section title={adminStrings.searchIndex}>
      <ErrorMessage text={error} onRetry={refetch} />
      {answer !== undefined && (
        <DetailList
          of={[
            [
              answer.shardsWhole === answer.shards
                ? adminStrings.indexComplete(formatBytes(answer.bytes))
                : adminStrings.indexFacts(
                    answer.shardsWhole ?? 0,
                    answer.shards ?? 0,
                    formatBytes(answer.bytes),
                  ),
              <ActionButton
                key="rebuild"
                label={adminStrings.rebuild}
                confirm={[adminStrings.askRebuild, adminStrings.askRebuildMore]}
                act={async () => {
                  await operator.call('RebuildSearch');
                  refetch();
                }}
              />,
            ],
          ]}
        />
      )}
    </Section>
  );
}
