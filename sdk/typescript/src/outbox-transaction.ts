// Runs a statement in the transaction of a database library, which it recognizes without importing it.

type Values = (string | number | null)[];

/** A PostgreSQL connection inside your transaction, such as a client of `pg`. */
export interface OutboxConnection {
  query(text: string, values: (string | number | null)[]): PromiseLike<unknown>;
}

interface KyselyTransaction {
  readonly isTransaction: boolean;
  executeQuery(query: never): PromiseLike<unknown>;
}

interface DrizzleTransaction {
  execute(query: never): PromiseLike<unknown>;
  $with: unknown;
}

interface PostgresJsTransaction {
  unsafe(text: string, values: never): PromiseLike<unknown>;
}

interface PrismaTransaction {
  $executeRawUnsafe(text: string, ...values: Values): PromiseLike<unknown>;
}

interface Prisma8Transaction {
  readonly raw: { sql(parts: never, ...values: never[]): { affectedCount(): { build(): unknown } } };
  execute(plan: never): PromiseLike<unknown>;
}

/**
 * A PostgreSQL transaction: the `tx` of Kysely, Drizzle, postgres.js, TypeORM or Prisma, a client of pg after BEGIN,
 * or any object with `query(text, values)`. With TypeORM's DataSource, or with a client of pg or Drizzle's `tx` outside
 * its transaction, the row commits by itself. The library's own schema, as from `withSchema`, does not apply: use `table`.
 */
export type OutboxTransaction =
  OutboxConnection | KyselyTransaction | DrizzleTransaction | PostgresJsTransaction | PrismaTransaction | Prisma8Transaction;

/** @internal */
export interface Driver {
  execute(text: string, values: Values): PromiseLike<unknown>;
  /** What to pass instead, if the object shows no transaction. */
  remedy?: string | undefined;
}

/** @internal Returns undefined for an object of no known library. */
export function driverOf(db: OutboxTransaction): Driver | undefined {
  if (has<KyselyTransaction>(db, "executeQuery") && "isTransaction" in db) return kyselyDriver(db);
  if (has<DrizzleTransaction>(db, "execute") && "$with" in db) return drizzleDriver(db);
  if (has<PostgresJsTransaction>(db, "unsafe")) return postgresJsDriver(db);
  if (has<PrismaTransaction>(db, "$executeRawUnsafe")) return prismaDriver(db);
  if (has<Prisma8Transaction>(db, "execute") && typeof db.raw?.sql === "function") return prisma8Driver(db);
  // Neither pg nor TypeORM shows for certain whether a transaction is open.
  if (has<OutboxConnection>(db, "query")) return { execute: (text, values) => db.query(text, values) };
  return undefined;
}

function has<T>(db: unknown, method: keyof T): db is T {
  return typeof Object(db)[method] === "function";
}

function kyselyDriver(db: KyselyTransaction): Driver {
  return {
    execute(sql, parameters) {
      // This is the shape of CompiledQuery.raw.
      const query = { kind: "RawNode", sqlFragments: [sql], parameters: [] };
      return db.executeQuery({ sql, parameters, query, queryId: { queryId: "fastqueue" } } as never);
    },
    remedy: db.isTransaction ? undefined : "the tx of db.transaction().execute(async (tx) => ...)",
  };
}

function drizzleDriver(db: DrizzleTransaction): Driver {
  return {
    // Drizzle takes parameters only from an SQLWrapper.
    execute: (sql, params) => db.execute({ getSQL: () => ({ toQuery: () => ({ sql, params }) }) } as never),
    remedy: "rollback" in db ? undefined : "the tx of db.transaction(async (tx) => ...)",
  };
}

function postgresJsDriver(db: PostgresJsTransaction): Driver {
  return {
    execute: (text, values) => db.unsafe(text, values as never),
    remedy: "reserve" in db ? "the tx of sql.begin(async (tx) => ...)" : undefined,
  };
}

function prismaDriver(db: PrismaTransaction): Driver {
  return {
    execute: (text, values) => db.$executeRawUnsafe(text, ...values),
    remedy: Object(db).$connect ? "the tx of prisma.$transaction(async (tx) => ...)" : undefined,
  };
}

function prisma8Driver(db: Prisma8Transaction): Driver {
  return {
    // Prisma takes the parts of a template, and no null as a parameter. Only the table's name has quotes.
    execute(text, values) {
      const withNulls = text.replace(/\$(\d)(?!.*")/g, (parameter, number) => (values[number - 1] === null ? "NULL" : parameter));
      const statement = db.raw.sql(withNulls.split(/\$\d(?!.*")/) as never, ...(values.filter((value) => value !== null) as never[]));
      return db.execute(statement.affectedCount().build() as never);
    },
    remedy: "runtime" in db ? "the tx of db.transaction(async (tx) => ...)" : undefined,
  };
}
