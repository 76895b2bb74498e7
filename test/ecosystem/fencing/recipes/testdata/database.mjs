// What holder.mjs and work.mjs share.
import pg from "pg";
import { FencedOffError } from "ticketlock";

export const usesPrisma = process.argv.includes("prisma");

let connectionErrors = ""; // which Prisma does not pass on

async function connect(connectionString) {
  const pool = new pg.Pool({ connectionString, allowExitOnIdle: true });
  if (!usesPrisma) {
    return pool;
  }
  const { default: postgres } = await import("@prisma/orm-postgres/runtime");
  const { contractFromJson } = await import("@prisma/orm-postgres/static");
  const { default: contract } = await import("./schema.json", { with: { type: "json" } });
  pool.on("connect", (connection) => connection.on("error", (error) => (connectionErrors += ` ${error}`)));
  return postgres({ contract: contractFromJson(contract), pg: pool });
}

export const database = await connect(process.env.DATABASE_URL);

/** Prisma wraps the error of a commit. */
const reason = (error) => (usesPrisma ? `${error} ${error.cause ?? ""}${connectionErrors}` : error);

export const describe = (error) => (error instanceof FencedOffError ? "refused" : `failed ${reason(error)}`.replace(/\s+/g, " "));
