// @group cluster
// @covers broker/service/live-previews.ts gateways/live/preview-frames.ts api/messages/typing-calls.ts core/wire/typing-signal.ts
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { ClusterProcess } from '../harness/cluster-process.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { openReader } from '../harness/users/preview-reader.ts';
import { Backend } from '../system/server-api/backend.ts';
import { useSharedCluster } from './shared-cluster.ts';

describe('live previews across cluster nodes', () => {
  let cluster: ClusterProcess;
  useSharedCluster((started) => (cluster = started));

  it('reach readers on every node, report a stop on every node, and expire', async () => {
    const [first = assert.fail()] = cluster.nodes;
    const command = ['token', 'create', '--name', 'agent', '--scope', 'server'];
    const token = (await cluster.runCommand(first, command)).trim();
    const backend = new Backend(first.url, token);
    await backend.call('PUT users/reader', {});
    const group = { name: 'Help', members: [{ user: 'reader' }] };
    const to = String((await backend.call('PUT conversations/previews', group))['conversationId']);
    const readers = await Promise.all(
      cluster.nodes.map(async ({ url }) => {
        const { accessToken } = await backend.call('POST users/reader/tokens', { device: url });
        const reader = await openReader(url, String(accessToken), to);
        await reader.settle();
        return reader;
      }),
    );
    const request = { conversation: 'previews', idempotencyKey: 'answer', markdown: '' };
    const updateThroughEachNode = async (stopRequested?: true) => {
      for (const { url } of cluster.nodes) {
        request.markdown += 'word ';
        const response = await new Backend(url, token).call('POST typing', request);
        assert.equal(response['stopRequested'], stopRequested);
        for (const reader of readers) await reader.waitForText(request.markdown);
      }
    };
    await updateThroughEachNode();
    const last = readers.at(-1) ?? assert.fail();
    const { userId, preview } = await last.waitForText(request.markdown);
    await last.client.call('Messages.StopPreview', {
      conversationId: to,
      userId,
      clientMessageId: preview?.clientMessageId,
    });
    await updateThroughEachNode(true);
    for (const { client, listTyping } of readers) {
      await waitFor(() => listTyping().at(-1)?.state === 'stopped', 'the preview to expire');
      client.close();
    }
  });
});
