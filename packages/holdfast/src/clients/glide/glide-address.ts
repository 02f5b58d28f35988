/**
 * The configuration for the duplicate of a GLIDE client. The client keeps the user's object in `config`, but
 * reads its addresses and login only once, so later changes to that object do not move the client.
 */
import { pinOptions } from '../pinned-options.ts';

/** The relevant part of the client's configuration. */
export interface Configuration {
  readonly addresses: readonly { readonly host: string; readonly port?: number }[];
  readonly useTLS?: boolean;
  readonly credentials?: { readonly username?: string };
  readonly readFrom?: string;
  readonly clientSideCache?: { readonly serverAssisted?: boolean };
  readonly advancedConfiguration?: object;
}

const pins = new WeakMap<object, () => Configuration>();

/** Returns the client's configuration. The first call for a client pins its addresses and its user name. */
export function configurationOf(client: object): Configuration {
  const copy = () => copyOf((client as { config: Configuration }).config);
  return pins.getOrInsertComputed(client, () => pinOptions(copy, addressOf))();
}

function copyOf(config: Configuration): Configuration {
  const { addresses, credentials, advancedConfiguration } = config;
  return {
    ...config,
    addresses: addresses.map((address) => ({ ...address })),
    ...(credentials && { credentials: { ...credentials } }),
    advancedConfiguration: { ...advancedConfiguration },
  };
}

function addressOf({ addresses, useTLS, credentials }: Configuration): string {
  return JSON.stringify([addresses, useTLS, credentials?.username]);
}
