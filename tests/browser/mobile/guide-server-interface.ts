/** The mobile app imports only this file's types, because its compiler settings cannot check the server's code. */

export interface GuideUser {
  readonly userId: string;
  call<T>(route: string): Promise<T>;
}

export interface GuideServer {
  readonly url: string;
  /** Signs in a user of the application `shop`. */
  signIn(user: string): Promise<GuideUser>;
  callBackend(route: string, body?: Record<string, unknown>): Promise<unknown>;
  /** Creates a Parley account, and returns its password. */
  createStaff(username: string): Promise<string>;
  createPeer(): Promise<GuideUser>;
  /** Takes a session as the SDK stores it. */
  revokeSession(stored: string): Promise<void>;
  createExpiredToken(user: string): Promise<string>;
  /** Returns the app's main file, which exports all of the guide's code. */
  createGuideApp(backendUrl: string): Promise<string>;
  stop(): Promise<void>;
}
