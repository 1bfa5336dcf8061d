/** Test helper: a second gateway that receives requests from the first gateway's clients. */
import type { Link } from '../../core/wire/link.ts';
import { MemoryLink } from '../../core/testing/memory-link.ts';
import { REAL_TIMERS } from '../../platform/system/real-time.ts';
import { ForwardedHandler } from '../live/sessions/forwarded-handler.ts';
import { SessionForwarder } from '../live/sessions/session-forwarder.ts';
import { startTransports, type AllTransports } from './transports.ts';
import { runGatewayNode, type RunningGateway } from './running-gateway.ts';

export interface SecondGateway {
  readonly running: RunningGateway;
  readonly transports: AllTransports;
  readonly elsewhere: SessionForwarder;
  /** The remote and local ends of the Links from this gateway to the first gateway. */
  readonly links: readonly Link[];
  readonly nearEnds: readonly MemoryLink[];
  stop(): Promise<void>;
}

/** `first` holds the transports of a gateway created by `runGateway`. Both gateways share the same users. */
export async function startSecondGateway(
  { identity }: RunningGateway,
  first: AllTransports,
): Promise<SecondGateway> {
  const links: Link[] = [];
  const nearEnds: MemoryLink[] = [];
  const elsewhere = new SessionForwarder({
    place: { node: 2, gateway: 0 },
    connect: ({ node }) => {
      const [near, far] = MemoryLink.createPair(REAL_TIMERS);
      if (node === 1) new ForwardedHandler({ ...first, link: far, timers: REAL_TIMERS }).serve();
      else far.close();
      links.push(far);
      nearEnds.push(near);
      return near;
    },
    timers: REAL_TIMERS,
  });
  const running = runGatewayNode(2, identity);
  const transports = await startTransports(running, elsewhere);
  return {
    running,
    transports,
    elsewhere,
    links,
    nearEnds,
    stop: async () => {
      elsewhere.stop();
      await running.gateway.stop();
      await transports.stop();
    },
  };
}
