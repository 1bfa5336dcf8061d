/** Tests the server libraries on both sides of each threshold, and at the documented maximums. */
import assert from 'node:assert/strict';
import { before, describe, it } from 'mocha';
import {
  createUsers,
  measureProtobuf,
  sweepContents,
  sweepCounts,
  sweepFiles,
  sweepPages,
  sweepRequests,
} from '../../limits/backend-sweeps.ts';
import {
  checkBatchMaximums,
  checkFieldMaximums,
  checkQuotas,
  checkRequestMaximum,
} from '../../limits/maximums.ts';
import type { Libraries } from './library-fixture.ts';

export function describeLimits(libraries: Libraries): void {
  describe('at thresholds and maximums', () => {
    const listCalls = () => libraries.subjects.map(({ callBuiltIn }) => callBuiltIn);

    before(() => createUsers(listCalls()[0] ?? assert.fail()));

    it('send requests and files on both sides of each threshold', () =>
      libraries.runEach(async ({ callBuiltIn, server }) => {
        await sweepRequests(callBuiltIn, server.url, measureProtobuf);
        await sweepFiles(callBuiltIn, server.url);
      }));

    it('read messages, pages and members on both sides of each threshold', () =>
      libraries.runEach(async ({ callBuiltIn }) => {
        for (const sweep of [sweepContents, sweepPages, sweepCounts]) await sweep(callBuiltIn);
      }));

    it('send each field at its maximum, and name the limit above it', () =>
      libraries.runEach(({ callBuiltIn }) => checkFieldMaximums(callBuiltIn)));

    it('send the largest request, and name the limit above it', () =>
      libraries.runEach(({ call }) => checkRequestMaximum(call, measureProtobuf)));

    it('send full batches, and name the limit above it', () => checkBatchMaximums(listCalls()));

    it('fill the quotas of a conversation, and name the limit above it', () =>
      checkQuotas(listCalls()));
  });
}
