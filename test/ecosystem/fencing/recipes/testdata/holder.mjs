// Runs the page's Node recipe, or with the argument "prisma" that for Prisma, as holder_test.go describes.
import { createInterface } from "node:readline";
import { database, describe, usesPrisma } from "./database.mjs";

const { transfer } = await import(usesPrisma ? "./transfer_prisma.mjs" : "./transfer.mjs");
const lines = createInterface({ input: process.stdin })[Symbol.asyncIterator]();

async function slowWork() {
  console.log("read");
  await lines.next();
}

async function attempt(source, target, amount) {
  try {
    await transfer(database, source, target, BigInt(amount), slowWork);
    return "committed";
  } catch (error) {
    return describe(error);
  }
}

for (let line = await lines.next(); !line.done; line = await lines.next()) {
  console.log(await attempt(...line.value.split(" ")));
}
