export const BUNDLED_NODE_VERSION: string;
export const UWS_NODE_VERSION: string;
