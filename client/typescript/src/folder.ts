// The secrets folder that `ticketd certs` makes.

import { lstatSync, statSync } from "node:fs";
import { join } from "node:path";
import { readText } from "./credentials.js";
import { asError } from "./errors.js";
import type { ClientOptions } from "./options.js";
import { parseServers } from "./servers.js";

/** What a secrets folder offers. A field is undefined if its file is absent. */
export interface Folder {
  caFile?: string | undefined;
  secretFile?: string | undefined;
  addresses?: string | undefined;
}

/** Errors begin with `source`, the option or variable that names the folder. */
export function readFolder(source: string, folder: string | undefined): Folder {
  try {
    return folder ? lookInto(folder) : {};
  } catch (error) {
    throw new TypeError(`${source}: ${asError(error).message}`, { cause: error });
  }
}

function lookInto(folder: string): Folder {
  const kind = statSync(folder, { throwIfNoEntry: false });
  if (!kind?.isDirectory()) {
    throw new Error(kind ? `${folder} is not a folder` : `the secrets folder ${folder} does not exist`);
  }
  // Only a file that is surely absent is left out. To pass over a broken link or a lack of rights would turn TLS off.
  const [caFile, secretFile, addressesFile] = ["ca.crt", "client-secret", "addresses"]
    .map((name) => join(folder, name))
    .map((file) => lstatSync(file, { throwIfNoEntry: false }) && file);
  if (!caFile && !secretFile && !addressesFile) {
    throw new Error(
      `the secrets folder ${folder} has none of ca.crt, client-secret and addresses: name the folder "clients" that "ticketd certs" made`,
    );
  }
  return { caFile, secretFile, addresses: addressesFile && readAddresses(addressesFile) };
}

function readAddresses(file: string): string {
  const addresses = Buffer.from(readText(file), "latin1").toString().replace(/#.*/g, "");
  try {
    parseServers(addresses);
  } catch (error) {
    throw new Error(`${file}: ${asError(error).message}`, { cause: error });
  }
  return addresses;
}

/** Returns the options with the files of `fallback` where they name no secret or no CA of their own. */
export function withFiles(options: ClientOptions, fallback: Folder): ClientOptions {
  const { tls } = options;
  const needsAuthorities = typeof tls === "object" ? tls.ca === undefined : tls !== false;
  return {
    ...options,
    secretFile: options.secretFile ?? (options.secret === undefined ? fallback.secretFile : undefined),
    caFile: options.caFile ?? (needsAuthorities ? fallback.caFile : undefined),
  };
}
