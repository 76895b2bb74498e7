import { homedir } from "node:os";
import { join } from "node:path";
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

/** Reads the variables that all clients share. What `overrides` sets wins. */
export function readEnvironment(overrides: ClientOptions): { addresses: string; options: ClientOptions } {
  const setting = variable("TICKET_TLS") ?? "no";
  if (!/^(true|1|yes|false|0|no)$/i.test(setting)) {
    throw new TypeError(`TICKET_TLS ${JSON.stringify(setting)}: expected true, 1, yes, false, 0 or no`);
  }
  const tls = overrides.tls ?? (/^(true|1|yes)$/i.test(setting) || undefined);
  const hasOwnAuthorities = typeof tls === "object" && tls.ca !== undefined;
  return {
    addresses: variable("TICKET_ADDR") ?? DEFAULT_ADDRESS,
    options: {
      ...overrides,
      tls,
      secretFile: overrides.secretFile ?? (overrides.secret === undefined ? path("TICKET_AUTH_TOKEN_FILE") : undefined),
      caFile: overrides.caFile ?? (tls && !hasOwnAuthorities ? path("TICKET_TLS_CA") : undefined),
    },
  };
}
