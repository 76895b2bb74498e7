import { homedir } from "node:os";
import { join } from "node:path";
import { readFolder, withFiles } from "./folder.js";
import type { ClientOptions } from "./options.js";

const DEFAULT_ADDRESS = "127.0.0.1:5225";

/** A blank variable counts as unset, and the CR of a Windows line end is dropped. */
function variable(name: string): string | undefined {
  const value = process.env[name];
  return value?.trim() ? value.replace(/\r$/, "") : undefined;
}

/** Expands a leading ~/, which no shell has done in a unit file or a crontab. */
function path(name: string): string | undefined {
  const value = variable(name);
  return value?.startsWith("~/") ? join(homedir(), value.slice(2)) : value;
}

/** Returns undefined if TICKET_TLS is unset. */
function tlsVariable(): boolean | undefined {
  const setting = variable("TICKET_TLS");
  if (setting && !/^(true|1|yes|false|0|no)$/i.test(setting)) {
    throw new TypeError(`TICKET_TLS ${JSON.stringify(setting)}: expected true, 1, yes, false, 0 or no`);
  }
  return setting ? /^(true|1|yes)$/i.test(setting) : undefined;
}

/** Reads the variables that all clients share. What `overrides` sets wins over them, and they win over the secrets folder. */
export function readEnvironment({ secretsDir, ...overrides }: ClientOptions): { addresses: string; options: ClientOptions } {
  const wanted = tlsVariable();
  const folder =
    secretsDir === undefined ? readFolder("TICKET_SECRETS_DIR", path("TICKET_SECRETS_DIR")) : readFolder("secretsDir", secretsDir);
  const tls = overrides.tls ?? (Boolean(overrides.caFile) || (wanted ?? folder.caFile !== undefined));
  const files = { secretFile: path("TICKET_AUTH_TOKEN_FILE") ?? folder.secretFile, caFile: path("TICKET_TLS_CA") ?? folder.caFile };
  return { addresses: variable("TICKET_ADDR") ?? folder.addresses ?? DEFAULT_ADDRESS, options: withFiles({ ...overrides, tls }, files) };
}
