/** The only Trusted Types policy that the server allows. It permits only this client's workers. */

interface Policy {
  createScriptURL(path: string): string;
}
interface TrustedTypes {
  createPolicy(name: 'parley', rules: Policy): Policy;
}

const OURS = /^\/(service-worker|assets\/picture-worker-[\w-]+|pdfjs\/worker)\.js(\?[\w=,&-]+)?$/;

const rules: Policy = {
  createScriptURL(path) {
    if (!OURS.test(path)) throw new TypeError(`untrusted script: ${path}`);
    return path;
  },
};
const cached: { policy?: Policy } = {};

/** Returns a worker URL in the form that the browser accepts. */
export function toWorkerUrl(path: string): string {
  const { trustedTypes } = globalThis as { readonly trustedTypes?: TrustedTypes };
  cached.policy ??= trustedTypes?.createPolicy('parley', rules) ?? rules;
  return cached.policy.createScriptURL(path);
}
