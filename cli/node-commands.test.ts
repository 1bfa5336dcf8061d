import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { describeLostRedundancy } from './node-commands.ts';

type Nodes = Parameters<typeof describeLostRedundancy>[0];

const createNodes = (...roles: (string[] | undefined)[]): Nodes =>
  roles.map((own) => ({ state: own && { roles: own } })) as unknown as Nodes;

describe('the warning after parley node remove', () => {
  it('appears if fewer than three brokers remain, however many gateways there are', () => {
    const warning = describeLostRedundancy(createNodes([], ['broker'], ['gateway'], ['gateway']));
    assert.match(warning ?? '', /^With 2 brokers left, the cluster no longer survives/);
  });

  it('does not appear if three brokers remain and one of them is unreachable', () => {
    assert.equal(describeLostRedundancy(createNodes([], ['broker'], undefined)), undefined);
  });
});
