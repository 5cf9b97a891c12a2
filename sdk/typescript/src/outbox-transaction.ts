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
 * or any object with `query(text, values)`. An object that shows that it has no transaction is refused. Older clients
 * of pg do not show that. The library's own schema, as from `withSchema`, does not apply: use `table`.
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
  if (!has<OutboxConnection>(db, "query")) return undefined;
  const remedy = isIdle(db) ? 'the client after client.query("BEGIN")' : typeOrmRemedy(db);
  return { execute: (text, values) => db.query(text, values), remedy };
}

/** Reports whether a client of pg is outside a transaction. A busy one may be running a BEGIN that nobody has awaited. */
function isIdle(client: unknown): boolean {
  return Object(client).readyForQuery === true && Object(client).getTransactionStatus?.() === "I";
}

/** A DataSource is asked for its manager, because typeorm-transactional puts the current transaction there. */
function typeOrmRemedy(db: object): string | undefined {
  const { queryRunner, dataSource, connection } = Object(db);
  const source = dataSource ?? connection ?? db;
  if (typeof source.createQueryRunner !== "function") return undefined;
  const runner = "isTransactionActive" in db ? db : (queryRunner ?? source.manager?.queryRunner);
  // TypeORM does not know of a BEGIN in plain SQL, but its client of pg does.
  const mayBeOpen = runner?.isTransactionActive || (runner?.databaseConnection && !isIdle(runner.databaseConnection));
  return mayBeOpen ? undefined : "the manager of dataSource.transaction(async (manager) => ...)";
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
    remedy: "rollback" in db && !isIdle(Object(db).session?.client) ? undefined : "the tx of db.transaction(async (tx) => ...)",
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
