/** A worker thread that runs the simulations assigned to it by long-run.ts. */
import { parentPort } from 'node:worker_threads';
import { createLongSwarm } from './long-scenarios.ts';
import type { LongScenario } from './long-run.ts';
import { Simulation } from './simulation.ts';
import { withVariants } from './swarm.ts';

parentPort?.on('message', (life: LongScenario) => {
  void new Simulation(withVariants(createLongSwarm(life), life.variants))
    .run()
    .then((outcome) => parentPort?.postMessage(outcome));
});
