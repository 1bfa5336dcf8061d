import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import type { Config } from '../config/config-table.ts';
import type { OwnPool, ServiceDescriptor } from './descriptor.ts';
import { ServiceHost } from './service-host.ts';

function describeService(onStop: () => Promise<void> | void = () => undefined) {
  class Sample {
    readonly options: OwnPool;
    readonly stop = onStop;
    readonly metrics = (): [] => [];
    readonly ping = (): Promise<string> => Promise.resolve('pong');

    constructor(options: OwnPool) {
      this.options = options;
    }
  }
  return {
    ...{ schema: undefined, tables: {}, jobs: [], pool: { poolMax: 1 }, stopMs: 10 },
    gatewayCalls: ['ping'],
    adminCalls: [],
    load: () => Promise.resolve(Sample),
  } as const satisfies ServiceDescriptor;
}

async function connect<L extends Record<string, ServiceDescriptor>>(list: L) {
  const [host, config] = [new ServiceHost(list), {} as Config];
  const features = new Set(['push']);
  const warned: unknown[] = [];
  await host.load(config);
  host.startEarly({
    config,
    // The pools never connect.
    target: { url: 'postgres://unused.invalid/parley', isReady: () => false },
    hasFeature: (name) => features.has(name),
    log: { ...NOOP_LOGGER, warn: (_, fields) => void warned.push(fields?.['service']) },
  });
  return { host, features, warned };
}

describe('ServiceHost', () => {
  it('stops every service and closes every pool although others throw, reject or hang', async () => {
    let stops = 0;
    const { host, warned } = await connect({
      throws: describeService(() => assert.fail('broken')),
      rejects: describeService(() => Promise.reject(new Error('broken'))),
      hangs: describeService(() => new Promise(() => undefined)),
      works: describeService(() => {
        stops++;
      }),
    });
    host.start();
    await host.stop();
    await host.stop();
    assert.deepEqual({ stops, warned }, { stops: 1, warned: ['throws', 'rejects'] });
    for (const name of ['throws', 'rejects', 'hangs', 'works'] as const)
      await assert.rejects(host.services[name].options.database.query({ name, text: '' }, []), {
        reason: 'DRAINING',
      });
  });

  it('follows a feature only between startup and shutdown', async () => {
    let stops = 0;
    const { host, features } = await connect({
      push: {
        ...describeService(() => {
          stops++;
        }),
        feature: 'push',
        disabledMessage: 'off',
      },
    });
    const switchTo = (isOn: boolean): Promise<void> => {
      features[isOn ? 'add' : 'delete']('push');
      return host.follow();
    };
    await switchTo(true);
    await assert.rejects(host.gatewayCalls.ping(), { reason: 'BACKEND_UNAVAILABLE' });
    host.start();
    await switchTo(false);
    await assert.rejects(host.gatewayCalls.ping(), { reason: 'FEATURE_DISABLED' });
    await switchTo(true);
    assert.equal(await host.gatewayCalls.ping(), 'pong');
    await switchTo(false);
    await host.stop();
    await switchTo(true);
    assert.deepEqual([stops, host.listServices()], [2, []]);
  });

  it('starts early services first, and does not load one that is not configured', async () => {
    const { host } = await connect({
      late: describeService(),
      early: { ...describeService(), startsBeforeGateway: true },
      absent: {
        ...describeService(),
        isConfigured: () => false,
        load: () => assert.fail('loaded'),
      },
    });
    assert.deepEqual(host.listServices(), [host.running.early]);
    host.start();
    assert.equal(host.listServices().length, 2);
    await host.stop();
  });

  it('starts only the services that the last loaded settings configure', async () => {
    let isChanged = false;
    const { host } = await connect({
      removed: { ...describeService(), isConfigured: () => !isChanged },
      added: { ...describeService(), isConfigured: () => isChanged },
    });
    isChanged = true;
    await host.load({} as Config);
    host.start();
    assert.ok(host.running.added && !host.running.removed);
    await host.stop();
  });
});
