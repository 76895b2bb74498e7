// What holder.mjs and work.mjs share.
import pg from "pg";
import { FencedOffError } from "ticketlock";

export const usesPrisma = process.argv.includes("prisma");

let connectionErrors = ""; // which Prisma does not pass on

async function connect(connectionString) {
  if (!usesPrisma) {
    return new pg.Pool({ connectionString, allowExitOnIdle: true });
  }
  const [{ PrismaClient }, { PrismaPg }] = await Promise.all([import("@prisma/client"), import("@prisma/adapter-pg")]);
  const onConnectionError = (error) => (connectionErrors += ` ${error}`);
  return new PrismaClient({ adapter: new PrismaPg({ connectionString }, { onConnectionError }) });
}

export const database = await connect(process.env.DATABASE_URL);

export const describe = (error) => (error instanceof FencedOffError ? "refused" : `failed ${error}${connectionErrors}`.replace(/\s+/g, " "));
