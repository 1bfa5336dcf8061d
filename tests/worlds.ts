/** `npm run worlds` uses a simulated server, or a real one with `--real`. Each program documents its own options. */
const program = process.argv.includes('--real')
  ? './system/encryption/worlds/main.ts'
  : '../clients/sdk/test/run-simulations.ts';

await import(import.meta.resolve(program));
