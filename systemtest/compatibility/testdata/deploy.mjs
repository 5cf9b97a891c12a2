// The App of deploy_test.go. Version 1 follows the manual of the latest release.

const [library, name, action, version] = process.argv.slice(2);
const { App, Client } = await import(library);

const app = new App(name);
const handle = (job) => console.log(`handled ${job.data}`);
const nothing = () => {};
let saved;
let embed;

if (version.startsWith("wide")) {
  const number = Number(version.slice("wide".length));
  for (let i = 0; i < 200; i++) app.job(`job${i}`, { maxAttempts: number, cron: `0 ${number} 29 2 *` }, nothing);
} else {
  saved = app.topic("saved");
  const onDead = app.job("alert", nothing);
  app.job("index", { key: String, ifExists: "once" }, handle);
  if (version === "1") {
    const limitedBy = app.limiter("provider", { maxLeased: 4 });
    embed = app.job("embed", { on: [saved], limitedBy, onDead, maxAttempts: 7, maxPerSecond: 5 }, handle);
    app.job("report", { cron: "0 2 29 2 *", timeZone: "Europe/Berlin" }, nothing);
  } else {
    const limitedBy = app.limiter("provider", { maxLeased: 8 });
    embed = app.job("embed", { limitedBy, onDead, maxAttempts: 9, maxLeasedPerGroup: 2 }, handle);
    app.job("report", nothing);
    app.job("audit", { on: [saved] }, handle);
    app.job("digest", { cron: "CRON_TZ=asia/tokyo 0 0 3 29 February *" }, nothing);
  }
}

if (action === "work") {
  await app.work();
} else if (action === "send") {
  await saved.send("event");
  await embed.send("job");
} else if (action === "export") {
  console.log(app.export());
} else if (action === "create") {
  await new Client().queue(`${name}.plain`).create();
} else {
  for (const change of await app.sync({ prune: action === "prune" })) console.log(change);
}
