// Opens DATABASE_URL with each library. No cast hides whether the library's types fit.

import { PrismaPg } from "@prisma/adapter-pg";
import { drizzle } from "drizzle-orm/node-postgres";
import { drizzle as drizzleOfPostgresJs } from "drizzle-orm/postgres-js";
import type { OutboxTransaction } from "fastqueue";
import { CamelCasePlugin, Kysely, PostgresDialect } from "kysely";
import pg from "pg";
import postgres from "postgres";
import { DataSource } from "typeorm";
import { PrismaClient } from "./prisma/client.js";

/** Commits unless the body throws. */
type Transact = (body: (tx: OutboxTransaction) => Promise<void>) => Promise<unknown>;

const url = String(process.env.DATABASE_URL);
const pool = new pg.Pool({ connectionString: url });
const kysely = new Kysely<{ orders: { id: number } }>({ dialect: new PostgresDialect({ pool }), plugins: [new CamelCasePlugin()] });
const sql = postgres(url);
const drizzleDb = drizzle(pool);
const drizzlePostgresJs = drizzleOfPostgresJs(postgres(url));
const dataSource = await new DataSource({ type: "postgres", url }).initialize();
const prisma = new PrismaClient({ adapter: new PrismaPg({ connectionString: url }) });

export const transactions: Record<string, Transact> = {
  async pg(body) {
    const client = await pool.connect();
    await client.query("BEGIN");
    await body(client).then(
      () => client.query("COMMIT"),
      () => client.query("ROLLBACK"),
    );
    client.release();
  },
  async "pg-unawaited"(body) {
    const client = await pool.connect();
    void client.query("BEGIN");
    await body(client).then(
      () => client.query("COMMIT"),
      () => client.query("ROLLBACK"),
    );
    client.release();
  },
  kysely: (body) => kysely.transaction().execute((tx) => body(tx)),
  drizzle: (body) => drizzleDb.transaction((tx) => body(tx)),
  "drizzle-savepoint": (body) => drizzleDb.transaction((outer) => outer.transaction((tx) => body(tx))),
  "drizzle-postgres.js": (body) => drizzlePostgresJs.transaction((tx) => body(tx)),
  "postgres.js": (body) => sql.begin((tx) => body(tx)),
  typeorm: (body) => dataSource.transaction((manager) => body(manager)),
  async "typeorm-runner"(body) {
    const runner = dataSource.createQueryRunner();
    await runner.startTransaction();
    await body(runner).then(
      () => runner.commitTransaction(),
      () => runner.rollbackTransaction(),
    );
    await runner.release();
  },
  async "typeorm-sql"(body) {
    const runner = dataSource.createQueryRunner();
    await runner.query("BEGIN");
    await body(runner.manager).then(
      () => runner.query("COMMIT"),
      () => runner.query("ROLLBACK"),
    );
    await runner.release();
  },
  prisma: (body) => prisma.$transaction((tx) => body(tx)),
  "prisma-extended": (body) => prisma.$extends({}).$transaction((tx) => body(tx)),
};

export const pools: Record<string, OutboxTransaction> = {
  "pg-client": await pool.connect(),
  "drizzle-ended": await drizzle(await pool.connect()).transaction(async (tx) => tx),
  "typeorm-runner": dataSource.createQueryRunner(),
  kysely,
  drizzle: drizzleDb,
  "postgres.js": sql,
  typeorm: dataSource,
  "typeorm-manager": dataSource.manager,
  prisma,
  "prisma-extended": prisma.$extends({}),
};

export { pool };
